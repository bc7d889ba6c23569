// Whether the host names of a stack work. Only the stack's own pods are requested, and never an address.
import type { ApiObject, Ingress, Service, ServicePort } from '@berth/api';
import { isPodReady } from '@berth/api/health';
import { targetPort } from '@berth/api/rollout';
import type { StackReleaseStatus } from '@berth/api/stack';
import { serviceLabel } from '@berth/compose';
import type { LiveService } from '../cluster/stack-view.ts';
import type { ReleaseSummary } from '../records/release-records.ts';
import { isRewritten } from './held-routes.ts';
import type { PodResponse, ReleasePorts } from './release-run.ts';

export interface HostRoute {
  /** `shop.example.com/api` */
  readonly key: string;
  readonly host: string;
  readonly path: string;
  readonly isHttps: boolean;
  readonly isExact: boolean;
  /** The pod gets another path than the visitor has asked for, so its redirects and a 404 say nothing. */
  readonly isRewritten: boolean;
  /** The name of the workload behind it. */
  readonly workload: string;
  readonly backend: Service;
  readonly port: ServicePort;
}

/** The last response that a visitor of a route gets. */
export interface HostAnswer extends Pick<PodResponse, 'isLoopbackOnly' | 'status'> {
  readonly route: HostRoute;
  /** The path that has answered, and the workload behind it. After a redirect, they differ from those of the route. */
  readonly path: string;
  readonly workload: string;
  /** The redirects do not end. */
  readonly isLoop: boolean;
  readonly pod: string;
  readonly container: string;
}

/** Further routes of a stack are not judged. */
const routesMax = 50;
/** More redirects count as a loop. */
const redirectsMax = 10;

/** Of two routes with the same host and path, the first counts. */
export function hostRoutes(objects: readonly ApiObject[]): readonly HostRoute[] {
  const services = objects.filter((each): each is Service => each.kind === 'Service');
  const ingresses = objects.filter((each): each is Ingress => each.kind === 'Ingress' && !isRedirect(each));
  const all = ingresses.flatMap((ingress) =>
    (ingress.spec?.rules ?? []).flatMap(({ host = '*', http }) =>
      (host.startsWith('*') ? [] : (http?.paths ?? [])).flatMap(({ backend: { service }, path = '/', pathType }) => {
        const backend = services.find(({ metadata }) => metadata.name === service?.name);
        const port = backend?.spec.ports?.find((each) => each.port === service?.port?.number);
        const workload = backend?.spec.selector?.[serviceLabel];
        if (!backend || !port || !workload || pathType === 'ImplementationSpecific') return [];
        const isHttps = (ingress.spec?.tls ?? []).some(({ hosts }) => hosts?.includes(host));
        const form = { isHttps, isExact: pathType === 'Exact', isRewritten: isRewritten(ingress, objects) };
        return { key: host + path, host, path, ...form, workload, backend, port };
      }),
    ),
  );
  return [...Map.groupBy(all, ({ key }) => key).values()].flatMap((same) => same.slice(0, 1)).slice(0, routesMax);
}

function isRedirect({ metadata }: ApiObject): boolean {
  return metadata.annotations?.['nginx.ingress.kubernetes.io/permanent-redirect'] !== undefined;
}

/**
 * Visits each of `wanted` once, and follows redirects within its host. `turn` chooses among the replicas. A visit that
 * ends at a route without a ready replica has no answer.
 */
export async function requestHosts(
  { requestPod }: Pick<ReleasePorts, 'requestPod'>,
  routes: readonly HostRoute[],
  live: ReadonlyMap<string, LiveService>,
  { turn = 0, wanted = routes }: { readonly turn?: number; readonly wanted?: readonly HostRoute[] } = {},
): Promise<readonly HostAnswer[]> {
  const answers = wanted.map(async (route): Promise<readonly HostAnswer[]> => {
    const { host } = route;
    const cookies = new Map<string | undefined, string>();
    let visit: Visit = { at: route, path: route.path, isHttps: route.isHttps };
    for (let redirects = 0; ; redirects++) {
      const { at, isHttps, path } = visit;
      const replica = replicaOf(at, live, turn);
      if (replica === undefined) return [];
      const { container, pod, port } = replica;
      const response = await requestPod({ pod, port, host, path, isHttps, cookie: [...cookies.values()].join('; ') });
      if (response === undefined) return [];
      const { cookies: set = [], location: _location, ...result } = response;
      const next = redirectOf(visit, response, routes);
      // A query may contain a token.
      const last = { route, path: path.replace(/\?.*/, ''), workload: at.workload, pod, container };
      if (next === undefined || redirects === redirectsMax) return [{ ...result, ...last, isLoop: next !== undefined }];
      for (const text of set) cookies.set(text.split('=')[0], text.replace(/;.*/, ''));
      visit = next;
    }
  });
  return (await Promise.all(answers)).flat();
}

interface Visit {
  readonly at: HostRoute;
  readonly path: string;
  readonly isHttps: boolean;
}

function replicaOf({ backend, port: own, workload }: HostRoute, live: ReadonlyMap<string, LiveService>, turn: number) {
  const pods = live.get(workload)?.allPods.filter((each) => isPodReady(each) && !each.metadata.deletionTimestamp);
  const chosen = pods?.[turn % pods.length];
  if (chosen === undefined) return undefined;
  const port = targetPort(chosen, own, backend);
  if (port === undefined) return undefined;
  const { containers } = chosen.spec;
  const container = containers.find(({ name }) => name === backend.metadata.labels?.[serviceLabel]) ?? containers[0];
  return { pod: chosen.metadata.name ?? '', port, container: container?.name ?? '' };
}

/** Undefined if the response is the last one that the stack can be judged by. */
function redirectOf(
  { at, isHttps, path }: Visit,
  { location, status }: PodResponse,
  routes: readonly HostRoute[],
): Visit | undefined {
  if (Math.floor(status / 100) !== 3 || location === undefined || at.isRewritten) return undefined;
  const url = URL.parse(location, `${isHttps ? 'https' : 'http'}://${at.host}${path}`);
  if (url === null) return undefined;
  const next = routeFor(routes, url.host, url.pathname);
  if (next === undefined || next.isRewritten) return undefined;
  // The proxy redirects to HTTPS by itself.
  return { at: next, path: url.pathname + url.search, isHttps: next.isHttps || url.protocol === 'https:' };
}

/** The route to which the proxy sends a request. */
export function routeFor(routes: readonly HostRoute[], host: string, path: string): HostRoute | undefined {
  const own = routes.filter((each) => each.host === host && matches(each, path));
  return own.sort((one, other) => other.path.length - one.path.length)[0];
}

function matches({ isExact, path }: HostRoute, asked: string): boolean {
  return isExact ? asked === path : `${asked}/`.startsWith(path.replace(/\/?$/, '/'));
}

/** Frameworks such as Django give 400 for a host name that they do not know. `pageHosts` must not give 404 either. */
export function isError({ isLoop, route, status }: HostAnswer, pageHosts: readonly string[] = []): boolean {
  const isMissing = status === 404 && pageHosts.includes(route.key) && !route.isRewritten;
  return isLoop || isMissing || status >= 500 || status === 400;
}

export function errorText({ isLoop, isLoopbackOnly, path, route, status }: HostAnswer): string {
  if (isLoop) return `${route.key} redirects without end`;
  if (isLoopbackOnly)
    return `${route.key} cannot be reached, because its program listens only on localhost and not on 0.0.0.0`;
  const remedy =
    status === 404
      ? ' (if the page is meant to go, deploy once with `failure_action: continue`)'
      : status === 400
        ? ' (if the program accepts this host name, and the status is right, set `failure_action: continue`)'
        : '';
  return `${route.key} ${path === route.path ? '' : `redirects to ${path}, which `}answers with the status ${status}${remedy}`;
}

/**
 * What the hosts must do after a release, from their `answers` before it. A host that the previous release has broken
 * must work again, or a repeated deploy would count as a success. A new host must work too.
 */
export function hostDuties(
  answers: readonly HostAnswer[],
  { earlier, planned }: Readonly<Record<'earlier' | 'planned', readonly HostRoute[]>>,
  releases: readonly Pick<ReleaseSummary, 'hosts' | 'pages' | 'result'>[],
): Pick<StackReleaseStatus, 'judgedHosts' | 'pageHosts' | 'workingHosts'> {
  const failed = releases.slice(releases.findLastIndex(({ result }) => result === 'served') + 1);
  const pages = failed.flatMap((each) => each.pages ?? []);
  const working = answers.filter((each) => !isError(each, pages));
  const newNames = planned.filter(({ key }) => !earlier.some((each) => each.key === key));
  const namesOf = ({ route }: HostAnswer): readonly string[] => [
    route.key,
    ...newNames
      .filter(({ path, workload }) => route.workload === workload && route.path === path)
      .map(({ key }) => key),
  ];
  return {
    workingHosts: working.map(({ route }) => route.key),
    judgedHosts: [
      ...new Set([
        ...working.flatMap(namesOf),
        ...newNames.map(({ key }) => key),
        ...failed.flatMap((each) => each.hosts ?? []),
      ]),
    ],
    pageHosts: [...new Set([...working.filter(({ status }) => status <= 399).flatMap(namesOf), ...pages])],
  };
}

/** How long a host may give only errors. A proxy gives 502 to 504 while the program behind it starts. */
export function patienceMs({ status }: HostAnswer, startSeconds: number): number {
  return Math.max(startSeconds * 1_000, status >= 502 && status <= 504 ? 60_000 : 15_000);
}
