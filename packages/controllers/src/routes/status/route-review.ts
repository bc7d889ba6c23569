import { completed, type Ingress, type Kind, PersistentMap, type Resumable, resources } from '@berth/api';
import { gatewayResources } from '@berth/api/ingress';
import type { AnyObject, Resource } from '../../controller.ts';
import { objectKey } from '../../object-key.ts';
import { gatewayOf } from '../gateway/gateway-listeners.ts';
import { parentKey } from '../gateway/gateway-references.ts';
import { type CompiledRoute, routeResources } from '../gateway/gateway-routes.ts';
import { listenerExcesses } from '../gateway/listener-budget.ts';
import type { CompiledIngress } from '../ingress/ingress-compiler.ts';
import { type HostClaim, type HostOwner, hostOwners, recordedHosts, recordedOwners } from '../inputs/host-claims.ts';
import { ingressMode, namespaceOf, type RouteView } from '../inputs/route-inputs.ts';
import { StepPass, type StepView } from '../inputs/step-cache.ts';
import { ingressClaim } from '../table/claim-state.ts';
import { ingressReport } from '../table/ingress-merge.ts';
import { namespaceFragment, withinBudget } from '../table/namespace-fragment.ts';
import { inSlices } from '../table/paced-compilation.ts';
import { entranceWarnings } from './entrance-status.ts';

/** The resources whose objects `reviewRouteObject` judges. */
export const reviewedResources: readonly Resource[] = [
  resources.ingresses.resource,
  resources.ingressClasses.resource,
  resources.entrances.resource,
  ...routeResources,
  gatewayResources.gatewayClasses,
  gatewayResources.gateways,
  gatewayResources.listenerSets,
  gatewayResources.backendTlsPolicies,
];

export type RouteReview = { readonly excess: string } | { readonly warnings: readonly string[] };

/**
 * Compiles the object's namespace as it would be after the write. Missing Services and Secrets cause no warning,
 * because they often follow in the same set of manifests.
 */
export function reviewRouteObject(stored: RouteView, resource: Resource, object: AnyObject): RouteReview {
  return completed(routeReview(stored, resource, object));
}

export function* routeReview(stored: RouteView, resource: Resource, object: AnyObject): Resumable<RouteReview> {
  const namespace = namespaceOf(object);
  const proposed = viewWith(stored, resource, object);
  if (namespace === '') return { warnings: entranceWarnings(new StepPass(stored, proposed), resource, object) };
  const before = yield* inSlices(() => new StepPass(stored), excessesOf, namespace);
  const view = new StepPass(stored, proposed);
  const excesses = yield* inSlices(() => view, excessesOf, namespace);
  const { ingresses, routes } = view.result(withinBudget, namespace);
  const ownId = `${resource} ${objectKey(object)}`;
  const own = excesses.get(ownId);
  if (own !== undefined) return { excess: own };
  for (const [id, excess] of excesses)
    if (!before.has(id)) return { excess: `with this object, ${id} would not be served: ${excess}` };
  const ingress = ingresses.find((each) => each.ingress === object);
  yield;
  const current = new StepPass(stored, stored);
  if (ingress !== undefined)
    return {
      warnings: yield* inSlices(
        () => current,
        () => ingressWarnings(current, ingress),
      ),
    };
  if (resource === resources.ingresses.resource) return { warnings: classWarnings(view, object as Ingress) };
  const route = routes.find((each) => each.route === object);
  if (route !== undefined) return { warnings: routeWarnings(route) };
  return {
    warnings: yield* inSlices(
      () => view,
      () => [...listenerWarnings(view, object), ...entranceWarnings(view, resource, object)],
    ),
  };
}

function excessesOf(view: StepView, namespace: string): ReadonlyMap<string, string> {
  return new Map([...view.result(withinBudget, namespace).excesses, ...view.result(listenerExcesses, namespace)]);
}

function viewWith(view: RouteView, resource: Resource, object: AnyObject): RouteView {
  const [key, stored] = [objectKey(object), view.of(resource)];
  const replaced = stored.get(key);
  const changed = {
    get: (wanted: string) => (wanted === key ? object : stored.get(wanted)),
    list: (namespace?: string) =>
      namespace === undefined || namespace === namespaceOf(object)
        ? [...stored.list(namespace).filter((each) => each !== replaced), object]
        : stored.list(namespace),
  };
  const of = (kind: Kind | Resource) => {
    const wanted = typeof kind === 'string' ? kind : kind.resource;
    return wanted === resource ? changed : view.of(wanted);
  };
  return { of: of as RouteView['of'] };
}

function ingressWarnings(view: StepView, compiled: CompiledIngress): readonly string[] {
  const recorded = recordedHosts(view);
  const rivals = [...new Set(recordedOwners(recorded.ingress, compiled.hosts).map(({ namespace }) => namespace))]
    .filter((namespace) => namespace !== compiled.namespace)
    .flatMap((namespace) => view.result(namespaceFragment, namespace).ingresses);
  const own = compiled.warnings.filter((warning) => !compiled.unresolved.has(warning));
  const claims = [
    ...[...rivals, compiled].flatMap((source) => source.parts.map((_, at) => ingressClaim({ source, at }))),
    ...recordedOwners(recorded.listener, compiled.hosts).map((each): HostClaim => ({ ...each, by: 'listener' })),
  ];
  const owners = new PersistentMap<HostOwner>().with(hostOwners(recorded, claims));
  const { errors, warnings } = ingressReport(owners, { ...compiled, warnings: own });
  return [...errors.map((error) => `the Ingress will not be served: ${error}`), ...warnings];
}

function classWarnings(view: StepView, { spec }: Ingress): readonly string[] {
  const name = spec?.ingressClassName;
  if (!name || ingressMode(view) !== 'on' || view.of(resources.ingressClasses).get(name) !== undefined) return [];
  return [
    `the IngressClass ${name} does not exist, so Berth will not serve the Ingress; create it, or correct spec.ingressClassName`,
  ];
}

function routeWarnings({ parents, rules }: CompiledRoute): readonly string[] {
  const rejections = parents.flatMap(({ reference, rejection }) =>
    rejection === undefined ? [] : `parent ${reference.name} will not serve the route: ${rejection.message}`,
  );
  if (rejections.length === parents.length) return rejections;
  const faults = [...(rules?.invalid ?? []), ...(rules?.rejected ?? [])];
  return [...rejections, ...faults.map((fault) => `a rule will not be served: ${fault}`), ...(rules?.warnings ?? [])];
}

function listenerWarnings(view: StepView, object: AnyObject): readonly string[] {
  const owner = gatewayOf(view, parentKey(object))?.owners.get(parentKey(object));
  if (owner?.rejection !== undefined) return [`the ${object.kind} will not be served: ${owner.rejection.message}`];
  return (owner?.listeners ?? []).flatMap(({ rejection, spec }) =>
    rejection === undefined ? [] : `listener ${spec.name} will not be served: ${rejection.message}`,
  );
}
