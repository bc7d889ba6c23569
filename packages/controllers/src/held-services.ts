// The Services for which the proxy holds requests while they have no ready pod.
import {
  type DaemonSet,
  type Deployment,
  type HorizontalPodAutoscaler,
  isStopped,
  resources,
  type StatefulSet,
  type Stored,
} from '@berth/api';
import { holdRequestsAnnotation, selectsWorkload } from '@berth/api/autoscaling';
import type { AnyObject, ObjectKey, Resource, View } from './controller.ts';
import { servicesOfTemplate, servicesWokenBy, wakeablesBehind, wakeInputs } from './wakeables.ts';

type Objects = Pick<View, 'of'>;
type Workload = Stored<DaemonSet | Deployment | StatefulSet>;
type HoldInput = Workload | Stored<HorizontalPodAutoscaler>;

const { daemonSets, deployments, services, statefulSets } = resources;

/** The kinds that decide whether a Service's requests are held, besides the Service. */
export const holdInputs: readonly Resource[] = [...wakeInputs, daemonSets.resource];

/** The field of `ProxyEndpoints` that says why the Service's requests wait. Undefined if they get 503 at once. */
export function holdReason(view: Objects, serviceKey: ObjectKey): 'holds' | 'wakes' | undefined {
  if (wakeablesBehind(view, serviceKey).length > 0) return 'wakes';
  const service = view.of(services).get(serviceKey);
  if (service === undefined) return undefined;
  const isHeld = [view.of(deployments), view.of(statefulSets), view.of(daemonSets)].some((table) =>
    table.list(service.metadata.namespace).some((each) => holdsRequests(each) && selectsWorkload(service, each)),
  );
  return isHeld ? 'holds' : undefined;
}

/** The Services whose requests are held because of this version of one of the `holdInputs`. */
export function servicesHeldBy(view: Objects, object: AnyObject): readonly ObjectKey[] {
  const input = object as HoldInput;
  return 'template' in input.spec && holdsRequests(input as Workload)
    ? servicesOfTemplate(view, input as Workload)
    : servicesWokenBy(view, object);
}

/** A workload that a user has stopped gets no new pod, so a request would wait in vain. */
function holdsRequests({ metadata, spec }: Workload): boolean {
  if (metadata.annotations?.[holdRequestsAnnotation] !== 'true' || isStopped({ metadata, spec })) return false;
  return metadata.deletionTimestamp === undefined && !('replicas' in spec && spec.replicas === 0);
}
