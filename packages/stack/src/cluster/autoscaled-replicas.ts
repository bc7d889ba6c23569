import {
  type ApiObject,
  type HorizontalPodAutoscaler,
  isStopped,
  lastApplied,
  resources,
  withLastApplied,
} from '@berth/api';
import type { Workload } from '@berth/compose';

export function isAutoscaler(object: ApiObject): object is HorizontalPodAutoscaler {
  return object.kind === resources.horizontalPodAutoscalers.kind;
}

/** The autoscaler of the workload among the objects of its stack. */
export function autoscalerOf(
  { metadata }: Workload,
  objects: readonly ApiObject[],
): HorizontalPodAutoscaler | undefined {
  return objects.filter(isAutoscaler).find(({ spec }) => spec.scaleTargetRef.name === metadata.name);
}

/** An autoscaled workload has `replicas` only in the deploy that starts it, or that hands it over to the autoscaler. */
export function withStartingReplicas(
  workload: Workload,
  objects: readonly ApiObject[],
  live: Workload | undefined,
): Workload {
  const least = autoscalerOf(workload, objects)?.spec.minReplicas;
  if (least === undefined || workload.kind !== 'Deployment') return workload;
  const sized = (replicas: number): Workload => ({ ...workload, spec: { ...workload.spec, replicas } });
  if (live?.kind !== 'Deployment' || (live.spec.replicas === 0 && least > 0) || isStopped(live))
    return sized(Math.max(1, least));
  // An apply resets a field that the previous one has set and it omits.
  const { spec } = (lastApplied(live) ?? {}) as { readonly spec?: { readonly replicas?: number } };
  return spec?.replicas === undefined ? workload : sized(live.spec.replicas ?? 1);
}

/** The patch that removes `replicas` from the record of this apply, so that later ones leave the field alone. */
export function replicasRelease(workload: Workload, namespace: string): object | undefined {
  if (workload.kind !== 'Deployment' || workload.spec.replicas === undefined) return undefined;
  const { replicas: _replicas, ...spec } = workload.spec;
  return { metadata: { annotations: withLastApplied({ ...workload, spec }, namespace).metadata.annotations } };
}
