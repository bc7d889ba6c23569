import type { Stored } from '@berth/api';
import { type Gateway, type GatewayClass, gatewayResources, type ListenerSet } from '@berth/api/ingress';
import { objectKey } from '../../object-key.ts';
import { comparePrecedence, controllerName } from '../inputs/route-inputs.ts';
import { namespaceExcess, noCost, sumOf } from '../inputs/route-meter.ts';
import type { StepView } from '../inputs/step-cache.ts';
import { parentKey, referencedParent } from './gateway-references.ts';
import { furtherNamesMax } from './listener-certificates.ts';

/** A port needs a frontend, an EndpointSlice, and one of the ports that all Gateways share in the proxies. */
const portLines = 400;
const listenerCost = { lines: 10, steps: 30 };
const { gatewayClasses, gateways, listenerSets } = gatewayResources;

function isOwnGateway(view: StepView, parent: string): boolean {
  const gateway = view.of(gateways).get(parent.replace(/^Gateway /, '')) as Stored<Gateway> | undefined;
  const gatewayClass = view.of(gatewayClasses).get(gateway?.spec.gatewayClassName ?? '') as
    | Stored<GatewayClass>
    | undefined;
  return gatewayClass?.spec.controllerName === controllerName;
}

/**
 * Why Gateways and ListenerSets are over the limit of their namespace, by resource and key. The oldest that fit are
 * served. They have a budget of their own, because the cost of a route depends on which listeners are served.
 */
export function listenerExcesses(view: StepView, namespace: string): ReadonlyMap<string, string> {
  const owners = [gateways, listenerSets].flatMap((resource) => view.of(resource).list(namespace)) as Stored<
    Gateway | ListenerSet
  >[];
  const [excesses, opened] = [new Map<string, string>(), new Set<string>()];
  let spent = noCost;
  for (const owner of owners.sort(comparePrecedence)) {
    const { spec } = owner;
    const parent = 'parentRef' in spec ? referencedParent(owner, spec.parentRef) : parentKey(owner);
    if (!view.result(isOwnGateway, parent)) continue;
    const ports = new Set(spec.listeners.map(({ port }) => `${parent} ${port}`)).difference(opened);
    const costs = spec.listeners.flatMap(({ tls }) => {
      const further = (tls?.certificateRefs?.length ?? 0) - 1;
      return further > 0
        ? [listenerCost, { lines: furtherNamesMax, steps: further * listenerCost.steps }]
        : listenerCost;
    });
    const total = sumOf([spent, { lines: ports.size * portLines, steps: 0 }, ...costs]);
    const excess = namespaceExcess(total)?.replace('Ingresses and routes', 'Gateways and ListenerSets');
    if (excess !== undefined) excesses.set(idOf(owner), excess);
    else {
      spent = total;
      for (const port of ports) opened.add(port);
    }
  }
  return excesses;
}

function idOf(owner: Stored<Gateway | ListenerSet>): string {
  return `${'parentRef' in owner.spec ? listenerSets : gateways} ${objectKey(owner)}`;
}

/** A step of its own, so that a change of one Gateway does not compile the others of its namespace. */
function excessAt(view: StepView, id: string): string | undefined {
  return view.result(listenerExcesses, id.split(/[ /]/)[1]).get(id);
}

export function listenerExcess(view: StepView, owner: Stored<Gateway | ListenerSet>): string | undefined {
  return view.result(excessAt, idOf(owner));
}
