import { resources, type ServicePortReference, type Stored } from '@berth/api';
import { type GatewayRoute, gatewayResources } from '@berth/api/ingress';
import { controllerName } from '@berth/controllers';
import { objectKey } from '@berth/registry';
import { type ClusterState, idOf } from './cluster-state.ts';
import { type Comparison, emptyServiceOf, type Problem } from './comparison.ts';
import { keyOf, type RoutePair, type ServedRoutes } from './served-routes.ts';

// A team's routes usually attach to a Gateway that the team may not list. The compiler cannot serve those in a fork.

const { gateways, grpcRoutes, httpRoutes, tlsRoutes } = gatewayResources;
const routeKinds = [httpRoutes, grpcRoutes, tlsRoutes];

type Route = Stored<GatewayRoute>;
type Parent = NonNullable<NonNullable<Route['spec']>['parentRefs']>[number];

const parentKey = ({ metadata }: Route, { name, namespace = metadata.namespace }: Parent): string =>
  `${namespace}/${name}`;

/** The keys of the route's parents that the user may not list. */
export function withheldParents({ withheld }: ClusterState, route: Route): readonly string[] {
  return (route.spec?.parentRefs ?? [])
    .filter(({ namespace = route.metadata.namespace }) => withheld.has(gateways, namespace))
    .map((parent) => parentKey(route, parent));
}

function backendsOf({ metadata, spec }: Route): readonly ServicePortReference[] {
  return (spec?.rules ?? [])
    .flatMap(({ backendRefs = [] }) => backendRefs)
    .flatMap(({ kind = 'Service', name, namespace = metadata.namespace ?? '', port, weight }) =>
      kind === 'Service' && weight !== 0 && port !== undefined && namespace === metadata.namespace
        ? { namespace, name, port }
        : [],
    );
}

function problemOf(
  { outcomes, view }: ServedRoutes,
  backend: ServicePortReference,
): Pick<Problem, 'emptyService' | 'message'> | undefined {
  if (view.of(resources.services).get(keyOf(backend)) === undefined)
    return { message: `Service ${keyOf(backend)} does not exist; create it, or correct its name` };
  return outcomes.backendProblems(backend).find(({ isUncertain }) => isUncertain !== true);
}

/**
 * Judges the backends of routes whose withheld Gateway is Berth's, according to the status of any route. Returns the
 * keys of these Services.
 */
export function compareWithheldGateways(
  comparison: Comparison,
  routes: RoutePair,
  original: ClusterState,
): ReadonlySet<string> {
  const { after, before, notJudged } = comparison;
  const routesOf = (state: ClusterState, resource: string) => state.of(resource).list() as readonly Route[];
  const served = new Set(
    routeKinds
      .flatMap((resource) => routesOf(original, resource))
      .flatMap((route) =>
        (route.status?.parents ?? []).flatMap((each) =>
          each.controllerName === controllerName && each.parentRef ? parentKey(route, each.parentRef) : [],
        ),
      ),
  );
  const judged = new Set<string>();
  for (const resource of routeKinds)
    for (const route of routesOf(after, resource)) {
      const [subject, parents] = [idOf(route.kind, route.metadata), withheldParents(after, route)];
      if (parents.length === 0 || routes.after.findings.has(subject)) continue;
      const isServed = parents.some((key) => served.has(key));
      notJudged.add(`${isServed ? 'the hosts, paths and filters of ' : ''}routes whose Gateway you may not list`);
      const earlier = before.of(resource).get(objectKey(route.metadata)) as Route | undefined;
      const idOfBackend = (backend: ServicePortReference): string => `${keyOf(backend)}:${backend.port}`;
      const broken = new Set(
        (earlier ? backendsOf(earlier) : []).filter((each) => problemOf(routes.before, each)).map(idOfBackend),
      );
      for (const backend of isServed ? backendsOf(route) : []) {
        judged.add(keyOf(backend));
        const [cause, isOld] = [problemOf(routes.after, backend), broken.has(idOfBackend(backend))];
        if (cause === undefined) continue;
        comparison.add('routesServed', {
          id: `route:${subject}:${backend.name}`,
          subject,
          message: `${subject} ${isOld ? 'is not' : 'will not be'} fully served: ${cause.message}`,
          ...emptyServiceOf(cause),
          severity: isOld ? 'existing' : 'failure',
        });
      }
    }
  return judged;
}
