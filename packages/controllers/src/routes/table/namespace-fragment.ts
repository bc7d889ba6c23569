import { type ProxyCertificate, resources, type Stored } from '@berth/api';
import type { GatewayRoute } from '@berth/api/ingress';
import { objectKey } from '../../object-key.ts';
import {
  type CompiledRoute,
  closedRoute,
  compileRoute,
  ownParents,
  rejectedRoute,
  routeResources,
} from '../gateway/gateway-routes.ts';
import { type CompiledIngress, closedIngress, compileIngress, ownIngresses } from '../ingress/ingress-compiler.ts';
import { comparePrecedence } from '../inputs/route-inputs.ts';
import { type Metered, namespaceExcess, noCost, stoppedObject, sumOf } from '../inputs/route-meter.ts';
import { type Step, type StepView, stoppable } from '../inputs/step-cache.ts';

/** Finding that an object is too large takes time. After this many in a namespace, its newer objects are not compiled. */
const excessesMax = 20;
const ingressResource = resources.ingresses.resource;
const ingressStep = stoppable(compileIngress, stoppedObject);
const routeStep = stoppable(compileRoute, stoppedObject);
const closedIngressStep = stoppable(closedIngress, (view, key) => closedIngress(view, key, { isStopped: true }));
/** A usual chain with its key thus costs 10 to 20 steps. */
const certificateBytesPerStep = 300;

/** The Ingresses and routes of one namespace. */
export interface NamespaceFragment {
  readonly ingresses: readonly CompiledIngress[];
  readonly routes: readonly CompiledRoute[];
}

export interface BudgetedNamespace extends NamespaceFragment {
  /** Why the other objects are over a limit, by resource and key, with a space between them. */
  readonly excesses: ReadonlyMap<string, string>;
}

/** Compiles the objects that fit into the budget of the namespace, the oldest first. */
export function withinBudget(view: StepView, namespace: string): BudgetedNamespace {
  const objects = [
    ...ownIngresses(view, namespace).map((object) => ({ resource: ingressResource, object })),
    ...routeResources.flatMap((resource) =>
      view
        .of(resource)
        .list(namespace)
        .map((object) => ({ resource, object })),
    ),
  ].sort((left, right) => comparePrecedence(left.object, right.object));
  const [ingresses, routes]: [CompiledIngress[], CompiledRoute[]] = [[], []];
  const excesses = new Map<string, string>();
  let spent = noCost;
  // The proxy loads a certificate once, however many Ingresses use it.
  const certificates = new Set<ProxyCertificate>();
  const add = <T extends CompiledIngress | CompiledRoute>(
    list: T[],
    step: Step<Metered<T>>,
    key: string,
  ): string | undefined => {
    if (excesses.size >= excessesMax)
      return `${excessesMax} older Ingresses or routes of the namespace are over a limit; delete them, or make them smaller`;
    const compiled = view.result(step, key);
    if ('excess' in compiled) return compiled.excess;
    const added = Object.values('entries' in compiled.value ? compiled.value.entries : {})
      .filter((entry) => entry.kind === 'certificate')
      .filter((entry) => !certificates.has(entry));
    const total = sumOf([
      spent,
      compiled.cost,
      ...added.map(({ chainPem, keyPem }) => ({
        steps: Math.ceil((chainPem.length + keyPem.length) / certificateBytesPerStep),
      })),
    ]);
    const excess = namespaceExcess(total);
    if (excess !== undefined) return excess;
    spent = total;
    for (const entry of added) certificates.add(entry);
    list.push(compiled.value);
    return undefined;
  };
  for (const { object, resource } of objects) {
    const id = `${resource} ${objectKey(object)}`;
    const route = object as Stored<GatewayRoute>;
    let excess: string | undefined;
    if (resource === ingressResource) excess = add(ingresses, ingressStep, objectKey(object));
    else if (ownParents(view, route).length > 0) excess = add(routes, routeStep, id);
    // The status of another controller's route may still have entries to remove.
    else routes.push({ resource, route, parents: [], rules: undefined, hosts: new Map() });
    if (excess !== undefined) excesses.set(id, excess);
  }
  return { ingresses, routes, excesses };
}

/** Includes the objects that are over a limit, so that the requests for their paths reach no other route. */
export function namespaceFragment(view: StepView, namespace: string): NamespaceFragment {
  const budgeted = view.result(withinBudget, namespace);
  const [ingresses, routes] = [[...budgeted.ingresses], [...budgeted.routes]];
  for (const [id, excess] of budgeted.excesses) {
    const [resource, key] = id.split(' ');
    if (resource === ingressResource) ingresses.push({ ...view.result(closedIngressStep, key), errors: [excess] });
    else routes.push(rejectedRoute(view.result(closedRoute, id), excess));
  }
  return { ingresses, routes };
}
