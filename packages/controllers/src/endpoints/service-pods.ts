import {
  checkEndpointAddress,
  isIpAddress,
  isOneOff,
  type Pod,
  resources,
  type Service,
  type Stored,
  selectingServices,
} from '@berth/api';
import { podCondition, unhealthyCondition } from '@berth/api/stack';
import type { AnyObject, Now, ObjectKey, View } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { wasReadyWhenDisconnected } from '../pod-disconnection.ts';
import { availableInMs, isFinished, isReady } from '../pod-state.ts';

/** Whether the endpoints of a Service are derived from its selector. Otherwise the user manages them. */
export function hasSelector({ spec }: Stored<Service>): boolean {
  return spec.type !== 'ExternalName' && Object.keys(spec.selector ?? {}).length > 0;
}

/** The selected pods that have an IP address, sorted by name, including terminating pods. */
export function podsBehind(service: Stored<Service>, view: Pick<View, 'of'>): readonly Stored<Pod>[] {
  const hasTraffic = hasPorts(service);
  return selectedPods(service, view).filter(
    (pod) => !isFinished(pod) && !(hasTraffic && hasExited(pod)) && isReachable(pod.status?.podIP ?? ''),
  );
}

function selectedPods({ metadata, spec }: Stored<Service>, view: Pick<View, 'of'>): readonly Stored<Pod>[] {
  return view
    .of(resources.pods)
    .labelled(metadata.namespace ?? '', spec.selector ?? {})
    .filter((pod) => !isOneOff(pod));
}

/** A Service without ports only gives its pods a name. */
function hasPorts(service: Service | undefined): boolean {
  return (service?.spec.ports?.length ?? 0) > 0;
}

/** With `restart.berth.dev/`, a pod stays ready after all its containers have exited with code 0. */
function hasExited({ status }: Pod): boolean {
  const containers = status?.containerStatuses;
  return (
    containers?.[0]?.state?.terminated !== undefined &&
    containers.every(({ ready, state }) => ready && state?.terminated)
  );
}

/** Such a pod is done if it is a script, but it cannot answer a request. */
export function hasExitedBehindService(pod: Stored<Pod>, view: View): boolean {
  return hasExited(pod) && servicesOfPod(pod, view).some((key) => hasPorts(view.of(resources.services).get(key)));
}

/** The pods for which a change of this Service can change `hasExitedBehindService`. */
export function exitedPodsOf(object: AnyObject, view: View): readonly Stored<Pod>[] {
  const service = object as Stored<Service>;
  return hasSelector(service) ? selectedPods(service, view).filter(hasExited) : [];
}

/** Whether a pod counts as a ready replica of its workload. */
export function isServing(pod: Stored<Pod>, view: View): boolean {
  return isReady(pod) && !hasExitedBehindService(pod, view);
}

/** The time until a pod counts as an available replica. Undefined if it does not count as ready. */
export function servingInMs(pod: Stored<Pod>, minReadySeconds: number, view: View, now: Now): number | undefined {
  return hasExitedBehindService(pod, view) ? undefined : availableInMs(pod, minReadySeconds, now);
}

/**
 * Returns the test for whether a pod serves traffic: normally, whether it is ready. If no pod is ready, pods whose
 * nodes have only lost contact with the servers are used, and so are the replicas of a stack that have been healthy and
 * keep running. Trying them is better than rejecting every request.
 */
export function servingTest(pods: readonly Stored<Pod>[]): (pod: Stored<Pod>) => boolean {
  return pods.some(isReady) ? isReady : (pod) => wasReadyWhenDisconnected(pod) || isUnhealthy(pod);
}

function isUnhealthy(pod: Stored<Pod>): boolean {
  return podCondition(pod, unhealthyCondition)?.status === 'True';
}

/** A single invalid address would make the API reject the endpoints of the whole Service. */
function isReachable(ip: string): boolean {
  return isIpAddress(ip) && checkEndpointAddress(ip) === undefined;
}

interface Selection {
  /** The count of changes in the index of Services. Only a server's cache has one. */
  readonly version: number | undefined;
  readonly metadata: AnyObject['metadata'];
  readonly keys: readonly ObjectKey[];
}

/** Several controllers ask for both versions of a pod, and the pods of one template share their frozen labels. */
const lastSelections = new WeakMap<object, Selection>();

export function servicesOfPod({ metadata }: AnyObject, view: View): readonly ObjectKey[] {
  const { labels = {}, namespace = '' } = metadata;
  const services = view.of(resources.services);
  const { version } = services as Partial<Selection>;
  const last = lastSelections.get(services);
  if (last?.metadata.labels === labels && last.metadata.namespace === namespace && last.version === version)
    return last.keys;
  const keys = selectingServices(namespace, labels, (key) => services.by('selector', key))
    .filter(hasSelector)
    .map(objectKey);
  if (version !== undefined && Object.isFrozen(labels)) lastSelections.set(services, { version, metadata, keys });
  return keys;
}

/** The zone of a node is part of the endpoints on it. */
export function servicesOnNode(node: AnyObject, view: View): readonly ObjectKey[] {
  const keys = view
    .of(resources.pods)
    .by('node', node.metadata.name)
    .flatMap((pod) => servicesOfPod(pod, view));
  return [...new Set(keys)];
}
