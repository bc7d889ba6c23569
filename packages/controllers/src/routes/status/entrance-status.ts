import { type Condition, formatTime, type IngressClass, resources, type Stored, sameValue } from '@berth/api';
import { type Entrance, type GatewayClass, gatewayResources } from '@berth/api/ingress';
import type { AnyObject, Controller, View } from '../../controller.ts';
import { proxyInputs } from '../../proxy/proxy-addresses.ts';
import { whenChanged } from '../../watch-filters.ts';
import { orderObstacle } from '../certificates/certificate-requests.ts';
import { entranceEffects } from '../entrances/entrance-effects.ts';
import {
  allEntrances,
  classEntrance,
  type EntranceSettings,
  entranceNamed,
  publicNameWarning,
} from '../entrances/entrances.ts';
import { gatewayClassEntrance } from '../gateway/gateway-entrance.ts';
import { gatewayOf, ownGatewayClasses } from '../gateway/gateway-listeners.ts';
import { parentKey } from '../gateway/gateway-references.ts';
import { controllerName, namespaceOf, routeInputs } from '../inputs/route-inputs.ts';
import { readsPods } from '../inputs/service-reach.ts';
import { StepPass, type StepView } from '../inputs/step-cache.ts';
import { allGateways } from '../table/gateway-hosts.ts';
import { mergedIngresses } from '../table/ingress-merge.ts';
import type { ProxyReach } from './gateway-status.ts';

const { entrances, ingressClasses, nodes } = resources;
const allKey = '*entrances';
const addressesMax = 16;
const messageLengthMax = 4_096;

/** Writes the addresses, the classes and the condition `Ready` of each Entrance. */
export function entranceStatusController(reachOf: (view: View, gateway: string | undefined) => ProxyReach): Controller {
  return {
    name: 'entrance-status',
    watches: [
      { resource: nodes.resource, keys: whenChanged(proxyInputs, () => [allKey]) },
      ...routeInputs.map((resource) => ({ resource, keys: () => [allKey] })),
      {
        resource: resources.pods.resource,
        whileAny: [entrances.resource],
        keys: (pod, view) => (readsPods(view, namespaceOf(pod)) ? [allKey] : []),
      },
    ],
    reconcile: (view, _key, now) => ({
      writes: view
        .of(entrances)
        .list()
        .flatMap((object) => {
          const status = statusOf(
            new StepPass(view),
            object,
            (gateway) => reachOf(view, gateway),
            formatTime(now.wallMs),
          );
          if (sameValue(object.status, status)) return [];
          return [
            { kind: 'updateStatus', resource: entrances.resource, object: { ...object, ...{ status } } } as const,
          ];
        }),
    }),
  };
}

function statusOf(
  view: StepView,
  { metadata, status: before }: Stored<Entrance>,
  reachOf: (gateway: string | undefined) => ProxyReach,
  at: string,
): Entrance['status'] {
  const { name } = metadata;
  const { gateway } = view.result(entranceNamed, name) as EntranceSettings;
  const gateways = view
    .result(allGateways)
    .filter(({ entrance, listeners }) => entrance.name === name && listeners.some(({ isServed }) => isServed));
  const hasIngresses = view.result(mergedIngresses).entrances.values.has(name);
  // The problem of a single Gateway is shown on that Gateway.
  const reaches = hasIngresses
    ? [reachOf(gateway)]
    : gateways.map(({ key }) => ({ addresses: reachOf(key).addresses }));
  const addresses = [...new Set(reaches.flatMap((reach) => reach.addresses))].slice(0, addressesMax);
  const [reason, message] = verdictOf(settingProblems(view, name), reaches);
  const status = reason === 'Ready' ? 'True' : 'False';
  const [old] = before?.conditions ?? [];
  const condition: Condition = {
    type: 'Ready',
    status,
    reason,
    message: message.slice(0, messageLengthMax),
    observedGeneration: metadata.generation ?? 1,
    lastTransitionTime: (old?.status === status ? old.lastTransitionTime : undefined) ?? at,
  };
  return { addresses, classes: classesOf(view, name), conditions: [condition] };
}

function verdictOf(
  problems: readonly string[],
  reaches: readonly ProxyReach[],
): readonly [reason: string, message: string] {
  if (problems.length > 0) return ['InvalidSettings', problems.join('; ')];
  if (reaches[0] === undefined) return ['Unused', 'no Ingress or Gateway uses it, so no proxy listens for it'];
  if (reaches[0].problem !== undefined) return ['Degraded', reaches[0].problem];
  return reaches.some(({ addresses }) => addresses.length > 0)
    ? ['Ready', 'the ingress proxy listens']
    : ['Pending', 'waiting for the ingress proxy'];
}

function settingProblems(view: StepView, name: string): readonly string[] {
  const { addressFault = [], errors, warnings } = view.result(entranceEffects, name);
  const all = view.result(allEntrances);
  const pointsOf = ({ spec: { entryPoints } }: EntranceSettings) => [
    ...(entryPoints?.http ?? []),
    ...(entryPoints?.https ?? []),
  ];
  const own = view.result(entranceNamed, name) as EntranceSettings;
  const owners = new Map(all.toReversed().flatMap((each) => pointsOf(each).map((point) => [point, each.name])));
  const taken = pointsOf(own).flatMap((point) => {
    const first = owners.get(point);
    return first === name
      ? []
      : `spec.entryPoints has ${point}, which means the Entrance ${first}; remove it from one of them`;
  });
  const obstacle = own.spec.https?.acme === true ? orderObstacle(view, name) : undefined;
  return [addressFault, errors, warnings, taken, obstacle === undefined ? [] : `spec.https.acme: ${obstacle}`].flat();
}

function classesOf(view: StepView, name: string): readonly string[] {
  const ofIngresses = view
    .of(ingressClasses)
    .list()
    .filter(({ metadata, spec }) => {
      const entrance = view.result(classEntrance, metadata.name);
      return spec?.controller === controllerName && entrance.name === name && entrance.errors.length === 0;
    });
  const ofGateways = ownGatewayClasses(view).filter((each) => {
    const entrance = gatewayClassEntrance(view, each);
    return typeof entrance === 'object' && entrance.name === name;
  });
  return [...new Set([...ofIngresses, ...ofGateways].map(({ metadata }) => metadata.name))].sort();
}

/** For admission of an Entrance, a class or a Gateway. `view` includes the object. */
export function entranceWarnings(view: StepView, resource: string, object: AnyObject): readonly string[] {
  const { name } = object.metadata;
  if (resource === entrances.resource) return settingProblems(view, name);
  if (resource === gatewayResources.gateways)
    return [gatewayOf(view, parentKey(object))?.entrance.warning ?? []].flat();
  if (resource === ingressClasses.resource && (object as IngressClass).spec?.controller === controllerName) {
    const { errors, warnings } = view.result(classEntrance, name);
    return [...errors, ...warnings];
  }
  const gatewayClass = object as Stored<GatewayClass>;
  if (resource !== gatewayResources.gatewayClasses || gatewayClass.spec.controllerName !== controllerName) return [];
  const entrance = gatewayClassEntrance(view, gatewayClass);
  return [typeof entrance === 'string' ? entrance : (publicNameWarning('GatewayClass', name, entrance) ?? [])].flat();
}
