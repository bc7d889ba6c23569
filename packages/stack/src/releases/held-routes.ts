// The routes of a stack during a rollout: served requests keep their backend and rewriting, and get new protection at once.
import { type ApiObject, deepEqual, type Ingress } from '@berth/api';
import { isPodReady } from '@berth/api/health';
import {
  emptyMiddleware,
  middlewareObjectName,
  type RouteMiddleware,
  refusedRouterAnnotation,
  traefikAnnotationPrefix,
} from '@berth/api/ingress';
import { podOf, valuesAt } from '@berth/client';
import type { DeployContext } from '../cluster/deploy-context.ts';
import type { StackPlan } from '../planning/stack-plan.ts';
import { surplusObjects } from '../planning/stack-pruning.ts';
import { displacedObjects, previous, serviceOf } from '../planning/stack-transition.ts';

/** An Ingress or middleware of the file that must wait for the rollout. */
export interface HeldRoute {
  /** What is written in its place. If absent, the stored object stays as it is. */
  readonly interim?: ApiObject;
  /** The services that keep its requests. */
  readonly services: readonly (string | undefined)[];
}

interface Routing {
  readonly plan: StackPlan;
  readonly served: readonly Route[];
  protects(reference: string): boolean;
  rewrites(reference: string): boolean;
}

type Route = ReturnType<typeof routesOf>[number];

const middlewaresKey = `${traefikAnnotationPrefix}router.middlewares`;
const priorityKey = `${traefikAnnotationPrefix}router.priority`;
const rewritingType = /^(?:addPrefix|stripPrefix|replacePath|redirectRegex)/;
const neutralType = /^(?:compress|headers|retry)$/;

export function heldRoutes(context: DeployContext, plan: StackPlan): ReadonlyMap<ApiObject, HeldRoute> {
  const stopped = displacedObjects(surplusObjects(context, plan, plan.members), plan)
    .filter(podOf)
    .map(serviceOf);
  const serves = (name = ''): boolean => {
    const live = stopped.includes(name) ? undefined : plan.live.get(name);
    return (
      live?.hasProvenRevision || live?.allPods.some(isPodReady) || valuesAt(live?.workload, 'spec.replicas').includes(0)
    );
  };
  // Both the earlier and the new definition count.
  const typesOf = middlewareTypes([...plan.shared, ...plan.members]);
  const routing: Routing = {
    plan,
    served: plan.members
      .flatMap((each) => (each.kind === 'Ingress' && previous(each as Ingress, plan)) || [])
      .flatMap((each) => routesOf(each, plan))
      .filter(({ service }) => serves(service)),
    protects: (reference) => typesOf(reference).some((type) => !rewritingType.test(type) && !neutralType.test(type)),
    rewrites: (reference) => typesOf(reference).some((type) => rewritingType.test(type)),
  };
  return new Map(
    plan.shared.flatMap((object) => {
      const held =
        object.kind === 'Ingress'
          ? heldIngress(object as Ingress, routing)
          : object.kind === 'RouteMiddleware' &&
            serves(serviceOf(object)) &&
            heldMiddleware(object as RouteMiddleware, routing);
      return held ? [[object, held]] : [];
    }),
  );
}

/** Resolves a reference to the types of its middlewares. One from outside the stack may do anything. */
function middlewareTypes(objects: readonly ApiObject[]): (reference: string) => readonly string[] {
  const middlewares = objects.filter(({ kind }) => kind === 'RouteMiddleware') as RouteMiddleware[];
  const typesOf = (reference: string, seen = new Set([emptyMiddleware])): readonly string[] => {
    if (seen.has(reference)) return [];
    seen.add(reference);
    const own = middlewares.filter(({ metadata }) => metadata.name === middlewareObjectName(reference));
    if (own.length === 0) return ['unknown'];
    return own.flatMap((each) =>
      each.spec.chain ? referencesOf(each).flatMap((name) => typesOf(name, seen)) : Object.keys(each.spec),
    );
  };
  return typesOf;
}

/** Whether the backend of an Ingress may get another path than the client has sent. */
export function isRewritten(ingress: ApiObject, objects: readonly ApiObject[]): boolean {
  const types = referencesOf(ingress).flatMap((name) => middlewareTypes(objects)(name));
  return types.some((type) => type === 'unknown' || rewritingType.test(type));
}

/** The shared objects that a deploy writes before the rollout. */
export function interimObjects({ shared }: StackPlan, held: ReadonlyMap<ApiObject, HeldRoute>): readonly ApiObject[] {
  return shared.flatMap((object) => (held.has(object) ? (held.get(object)?.interim ?? []) : object));
}

/** The mark `deferred` of a service. */
export function deferredChanges(name: string, held: readonly HeldRoute[]): string {
  return held.some(({ services }) => services.includes(name)) ? 'routes' : '';
}

/** The middlewares of an Ingress or a chain. */
export function referencesOf(object: ApiObject): readonly string[] {
  return (
    object.metadata.annotations?.[middlewaresKey]?.split(',') ??
    valuesAt(object, 'spec.chain.middlewares.name').map(String)
  );
}

function routesOf(ingress: Ingress, { members }: StackPlan) {
  return (ingress.spec?.rules ?? []).flatMap(({ host = '', http }) =>
    (http?.paths ?? []).map((entry) => {
      const target = members.find(
        ({ kind, metadata }) => kind === 'Service' && metadata.name === entry.backend.service?.name,
      );
      return { ingress, host, entry, path: entry.path ?? '/', service: target && serviceOf(target) };
    }),
  );
}

/** The served route whose requests a route of the file would send to another backend, or rewrite in another way. */
function divertedBy({ entry, host, ingress, path, service }: Route, { rewrites, served }: Routing): Route | undefined {
  const priorityOf = ({ metadata }: Ingress): number => Number(metadata.annotations?.[priorityKey]);
  const ofHost = served.filter(
    (each) => each.host === host || (/^(?:\*|$)/.test(each.host) && host.endsWith(each.host.slice(1))),
  );
  const own = ofHost.find(
    (each) => each.ingress.metadata.name === ingress.metadata.name && each.host === host && each.path === path,
  );
  const wider = ofHost
    .filter((each) => path.startsWith(each.path))
    .sort((one, other) => other.path.length - one.path.length);
  const outranked = ofHost.filter(
    (each) => each.path.startsWith(path) && priorityOf(each.ingress) < priorityOf(ingress),
  );
  return (own ? [own] : [...wider.slice(0, 1), ...outranked]).find(
    (each) =>
      // The Service of an existing route knows the port of each revision.
      (each.path === path ? each.service !== service : !deepEqual(each.entry.backend, entry.backend)) ||
      !deepEqual(referencesOf(each.ingress).filter(rewrites), referencesOf(ingress).filter(rewrites)),
  );
}

/** The annotations that decide which clients reach a route. */
function conditionsOf({ metadata }: Ingress): object {
  const { [middlewaresKey]: _middlewares, [priorityKey]: _priority, ...others } = metadata.annotations ?? {};
  return others;
}

function heldIngress(ingress: Ingress, routing: Routing): HeldRoute | undefined {
  const { plan, protects } = routing;
  const { metadata, spec } = ingress;
  const routes = routesOf(ingress, plan);
  const diverted = new Map(routes.map((route) => [route.entry, divertedBy(route, routing)]));
  const earlier = [...diverted.values()].filter((each) => each !== undefined);
  const source = earlier[0]?.ingress;
  if (source === undefined || metadata.annotations?.[refusedRouterAnnotation] !== undefined) return undefined;
  const services = earlier.map(({ service }) => service);
  const rulesWith = (change: (entry: Route['entry']) => Route['entry'] | []) =>
    (spec?.rules ?? [])
      .map((rule) => ({ ...rule, http: { paths: rule.http?.paths.flatMap(change) ?? [] } }))
      .filter(({ http }) => http.paths.length > 0);
  // The earlier route may lose a protection in this deploy.
  const forms = earlier.flatMap((each) => [
    each.ingress,
    ...plan.shared.filter((other) => other.kind === 'Ingress' && other.metadata.name === each.ingress.metadata.name),
  ]);
  const hasSameConditions = deepEqual(conditionsOf(source), conditionsOf(ingress));
  const addsProtection =
    referencesOf(ingress).some((name) => protects(name) && forms.some((form) => !referencesOf(form).includes(name))) ||
    (source.metadata.name === metadata.name && !hasSameConditions);
  if (!addsProtection) {
    const rules = rulesWith((entry) => (diverted.get(entry) ? [] : entry));
    return { services, ...(rules.length > 0 && { interim: { ...ingress, spec: { ...spec, rules } } as Ingress }) };
  }
  const keepsBackend = routes.every(({ entry, service }) => (diverted.get(entry)?.service ?? service) === service);
  // Another service must not get requests that its own route would not have admitted.
  const isCovered = routes.every(({ entry, path }) => {
    const other = diverted.get(entry);
    return other?.ingress === source && other.entry.pathType !== 'Exact' && path.startsWith(other.path);
  });
  if (!keepsBackend && !(hasSameConditions && isCovered)) return undefined;
  const wanted = [...referencesOf(ingress), ...(keepsBackend ? [] : referencesOf(source))];
  const annotations = {
    ...metadata.annotations,
    [middlewaresKey]: merged(source, wanted, routing).join() || emptyMiddleware,
  };
  const rules = rulesWith((entry) =>
    keepsBackend ? entry : { ...entry, backend: (diverted.get(entry)?.entry ?? entry).backend },
  );
  return {
    services,
    interim: { ...ingress, metadata: { ...metadata, annotations }, spec: { ...spec, rules } } as Ingress,
  };
}

/** The earlier middlewares behind the wanted protections. An earlier rewriting may lead to a path that needs its own. */
function merged(before: ApiObject, wanted: readonly string[], { protects }: Routing): readonly string[] {
  const kept = referencesOf(before);
  return [...wanted.filter((name) => protects(name) && !kept.includes(name)), ...kept];
}

function heldMiddleware(middleware: RouteMiddleware, routing: Routing): HeldRoute | undefined {
  const {
    metadata: { name = '' },
    spec,
  } = middleware;
  const before = previous(middleware, routing.plan);
  if (before === undefined || deepEqual(before.spec, spec) || !routing.rewrites(name)) return undefined;
  const services = [serviceOf(middleware)];
  if (!routing.protects(name)) return { services };
  const middlewares = merged(before, referencesOf(middleware), routing).map((each) => ({ name: each }));
  const interim: RouteMiddleware = { ...middleware, spec: { chain: { middlewares } } };
  return spec.chain && before.spec.chain && middlewares.length > 0 ? { services, interim } : undefined;
}
