import type { Stored } from '@berth/api';
import { defaultEntranceName, type Gateway, type GatewayClass, type GatewayListener } from '@berth/api/ingress';
import {
  type EntranceEffects,
  entranceEffects,
  type FrontendSettings,
  frontendSettings,
} from '../entrances/entrance-effects.ts';
import {
  defaultEntrance,
  type EntranceSettings,
  namespaceRefusal,
  publicNameWarning,
  referencedEntrance,
} from '../entrances/entrances.ts';
import { type Fault, namespaceOf } from '../inputs/route-inputs.ts';
import type { StepView } from '../inputs/step-cache.ts';

export interface GatewayEntrance extends EntranceSettings {
  readonly effects: EntranceEffects;
  readonly frontend: FrontendSettings;
  /** Why the Gateway is not accepted. */
  readonly rejection: Fault | undefined;
  readonly warning: string | undefined;
}

/** The Entrance of a GatewayClass, or why it has none. */
export function gatewayClassEntrance(view: StepView, { metadata, spec }: GatewayClass): EntranceSettings | string {
  if (spec.parametersRef === undefined) return defaultEntrance(view);
  return referencedEntrance(view, `spec.parametersRef of the GatewayClass ${metadata.name}`, spec.parametersRef);
}

/** A Gateway can name an Entrance itself, unless its class has one. */
function chosenEntrance(view: StepView, gatewayClass: GatewayClass, { spec }: Gateway): EntranceSettings | string {
  const [ofClass, reference] = [gatewayClassEntrance(view, gatewayClass), spec.infrastructure?.parametersRef];
  if (reference === undefined || typeof ofClass === 'string') return ofClass;
  const field = 'spec.infrastructure.parametersRef';
  if ([defaultEntranceName, reference.name].includes(ofClass.name)) return referencedEntrance(view, field, reference);
  return `${field} names ${reference.name}, but the GatewayClass has the Entrance ${ofClass.name}; remove the field`;
}

export function gatewayEntrance(view: StepView, gatewayClass: GatewayClass, gateway: Stored<Gateway>): GatewayEntrance {
  const chosen = chosenEntrance(view, gatewayClass, gateway);
  const entrance = typeof chosen === 'string' ? defaultEntrance(view) : chosen;
  const effects = view.result(entranceEffects, entrance.name);
  const message =
    typeof chosen === 'string' ? chosen : (namespaceRefusal(entrance, namespaceOf(gateway)) ?? effects.addressFault);
  const { metadata, spec } = gateway;
  const isSeparate = spec.addresses?.some(({ value }) => value) === true;
  return {
    ...entrance,
    effects,
    frontend: frontendSettings(view, entrance),
    rejection: message === undefined ? undefined : { reason: 'InvalidParameters', message },
    warning: isSeparate
      ? undefined
      : (publicNameWarning('GatewayClass', spec.gatewayClassName, entrance) ??
        publicNameWarning('Gateway', metadata.name, entrance)),
  };
}

/** Why a listener would bypass its Entrance. */
export function entranceFault(
  { effects, gateway, name, ports, spec }: GatewayEntrance,
  { port, protocol }: GatewayListener,
): Fault | undefined {
  // Only its ports separate such an Entrance from the public one.
  if (gateway !== undefined && effects.pool === undefined && port !== ports.http && port !== ports.https)
    return {
      reason: 'PortUnavailable',
      message: `port ${port} does not belong to the Entrance ${name}; use ${ports.http} or ${ports.https}`,
    };
  if (protocol !== 'TLS' || (spec.middlewares ?? []).length === 0) return undefined;
  return {
    reason: 'UnsupportedProtocol',
    message: `protocol TLS would bypass the middlewares of the Entrance ${name}; use HTTPS`,
  };
}
