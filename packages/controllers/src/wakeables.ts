import {
  type DaemonSet,
  type HorizontalPodAutoscaler,
  isStopped,
  resources,
  type Stored,
  selectingServices,
} from '@berth/api';
import { selectsWorkload, type Wakeable, type WakeableWorkload, wakesOnRequest } from '@berth/api/autoscaling';
import { wakingAutoscaler } from '@berth/api/basics';
import type { AnyObject, ObjectKey, Resource, View } from './controller.ts';
import { keyOf, objectKey } from './object-key.ts';

type Objects = Pick<View, 'of'>;

export interface StoredWakeable extends Wakeable {
  readonly autoscaler: Stored<HorizontalPodAutoscaler>;
  readonly workload: Stored<WakeableWorkload>;
}

const { deployments, horizontalPodAutoscalers, services, statefulSets } = resources;

/** The kinds that decide whether a Service can be woken, besides the Service. */
export const wakeInputs: readonly Resource[] = [horizontalPodAutoscalers, deployments, statefulSets].map(
  ({ resource }) => resource,
);

/** Undefined unless the autoscaler wakes a workload that exists. */
export function wakeableOf(view: Objects, autoscaler: Stored<HorizontalPodAutoscaler>): StoredWakeable | undefined {
  if (!wakesOnRequest(autoscaler)) return undefined;
  const { kind, name } = autoscaler.spec.scaleTargetRef;
  const key = keyOf(autoscaler.metadata.namespace, name);
  const workload = kind === deployments.kind ? view.of(deployments).get(key) : view.of(statefulSets).get(key);
  return workload && workload.metadata.deletionTimestamp === undefined && !isStopped(workload)
    ? { autoscaler, workload }
    : undefined;
}

/** The autoscaler that wakes the workload, if any. */
export function wakerOf(view: Objects, workload: AnyObject): Stored<HorizontalPodAutoscaler> | undefined {
  const autoscalers = view.of(horizontalPodAutoscalers).list(workload.metadata.namespace);
  return wakingAutoscaler(workload.kind, workload, autoscalers);
}

/** The workloads that a request to the Service wakes. */
export function wakeablesBehind(view: Objects, serviceKey: ObjectKey): readonly StoredWakeable[] {
  const service = view.of(services).get(serviceKey);
  if (service === undefined) return [];
  return view
    .of(horizontalPodAutoscalers)
    .list(service.metadata.namespace)
    .flatMap((autoscaler) => wakeableOf(view, autoscaler) ?? [])
    .filter(({ workload }) => selectsWorkload(service, workload));
}

/** The Services that this version of one of the `wakeInputs` lets requests wake. */
export function servicesWokenBy(view: Objects, object: AnyObject): readonly ObjectKey[] {
  const workload =
    object.kind === horizontalPodAutoscalers.kind
      ? wakeableOf(view, object as Stored<HorizontalPodAutoscaler>)?.workload
      : wakerOf(view, object) && (object as Stored<WakeableWorkload>);
  return workload === undefined ? [] : servicesOfTemplate(view, workload);
}

/** The Services that select the pods which the workload will have. */
export function servicesOfTemplate(view: Objects, workload: DaemonSet | WakeableWorkload): readonly ObjectKey[] {
  const labels = workload.spec.template.metadata?.labels ?? {};
  const select = (key: string) => view.of(services).by('selector', key);
  return selectingServices(workload.metadata.namespace ?? '', labels, select).map(objectKey);
}
