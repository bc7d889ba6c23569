// Whether the host names of a stack work. Only the stack's own pods are requested, and never an address.
import type { ApiObject, Ingress, Service, ServicePort } from '@berth/api';
import { isPodReady } from '@berth/api/health';
import { targetPort } from '@berth/api/rollout';
import type { LiveService } from '../cluster/stack-view.ts';
import { serviceLabel } from '../convert/object-parts.ts';
import type { ReleasePorts } from './release-run.ts';

export interface HostRoute {
  /** `shop.example.com/api` */
  readonly key: string;
  readonly host: string;
  readonly path: string;
  readonly isHttps: boolean;
  /** The name of the workload behind it. */
  readonly workload: string;
  readonly backend: Service;
  readonly port: ServicePort;
}

export interface HostAnswer {
  readonly route: HostRoute;
  readonly status: number;
  readonly pod: string;
  readonly container: string;
}

/** Further routes of a stack are not judged. */
const routesMax = 50;

/** Of two routes with the same host and path, the first counts. */
export function hostRoutes(objects: readonly ApiObject[]): readonly HostRoute[] {
  const services = objects.filter((each): each is Service => each.kind === 'Service');
  const ingresses = objects.filter((each): each is Ingress => each.kind === 'Ingress' && !isRedirect(each));
  const all = ingresses.flatMap(({ spec: { rules = [], tls = [] } = {} }) =>
    rules.flatMap(({ host = '*', http }) =>
      (host.startsWith('*') ? [] : (http?.paths ?? [])).flatMap(({ backend: { service }, path = '/', pathType }) => {
        const backend = services.find(({ metadata }) => metadata.name === service?.name);
        const port = backend?.spec.ports?.find((each) => each.port === service?.port?.number);
        const workload = backend?.spec.selector?.[serviceLabel];
        if (!backend || !port || !workload || pathType === 'ImplementationSpecific') return [];
        const isHttps = tls.some(({ hosts }) => hosts?.includes(host));
        return { key: host + path, host, path, isHttps, workload, backend, port };
      }),
    ),
  );
  return [...Map.groupBy(all, ({ key }) => key).values()].flatMap((same) => same.slice(0, 1)).slice(0, routesMax);
}

function isRedirect({ metadata }: ApiObject): boolean {
  return metadata.annotations?.['nginx.ingress.kubernetes.io/permanent-redirect'] !== undefined;
}

/** Requests each route once. `turn` chooses among the replicas. A route without a ready replica has no answer. */
export async function requestHosts(
  { requestPod }: ReleasePorts,
  routes: readonly HostRoute[],
  live: ReadonlyMap<string, LiveService>,
  turn = 0,
): Promise<readonly HostAnswer[]> {
  const answers = routes.map(async (route): Promise<readonly HostAnswer[]> => {
    const { backend, host, isHttps, path, workload } = route;
    const pods = live.get(workload)?.allPods.filter((each) => isPodReady(each) && !each.metadata.deletionTimestamp);
    const chosen = pods?.[turn % pods.length];
    const port = chosen && targetPort(chosen, route.port, backend);
    if (chosen === undefined || port === undefined) return [];
    const pod = chosen.metadata.name ?? '';
    const status = await requestPod?.({ pod, port, host, path, isHttps });
    const { containers } = chosen.spec;
    const own = containers.find(({ name }) => name === backend.metadata.labels?.[serviceLabel]) ?? containers[0];
    return status === undefined ? [] : [{ route, status, pod, container: own?.name ?? '' }];
  });
  return (await Promise.all(answers)).flat();
}

/** Frameworks such as Django give 400 for a host name that they do not know. */
export function isError({ status }: HostAnswer): boolean {
  return status >= 500 || status === 400;
}

/** How long a host may give only errors. A proxy gives 502 to 504 while the program behind it starts. */
export function patienceMs(answers: readonly HostAnswer[]): number {
  return answers.some(({ status }) => status >= 502 && status <= 504) ? 60_000 : 15_000;
}
