import { isFinalPhase, type ObjectMeta, type Pod, type PodTemplateSpec, resources, tolerates } from '@berth/api';
import { controllerOf } from '@berth/controllers';
import type { ObjectCache } from '@berth/registry';

/** The priority of `system-cluster-critical`. */
const criticalPriority = 2_000_000_000;

interface Workload {
  readonly metadata: ObjectMeta;
  readonly spec?: { readonly replicas?: number; readonly template?: PodTemplateSpec };
  readonly status?: { readonly replicas?: number; readonly currentRevision?: string; readonly updateRevision?: string };
}

/** The UIDs of the pods that rebalancing may evict: a controller replaces them, and no work or data is lost. */
export function evictablePods(cache: Pick<ObjectCache, 'of'>): ReadonlySet<string> {
  const active = cache
    .of(resources.pods)
    .list()
    .filter(({ status }) => !isFinalPhase(status?.phase));
  const podsByOwner = Map.groupBy(active, (pod) => controllerOf(pod)?.uid);
  const workloads: readonly Workload[] = [
    ...cache.of(resources.replicaSets).list(),
    ...cache.of(resources.statefulSets).list(),
    ...cache.of(resources.replicationControllers).list(),
  ].filter(({ metadata }) => podsByOwner.has(metadata.uid));
  // A Deployment has several ReplicaSets with pods during a rollout.
  const siblings = Map.groupBy(workloads, (workload) => controllerOf(workload)?.uid ?? workload.metadata.uid);
  const pods = [...siblings.values()].flatMap(([workload, another]) => {
    const own = podsByOwner.get(workload?.metadata.uid) ?? [];
    return workload !== undefined && another === undefined && isStable(workload, own) ? own : [];
  });
  return new Set(pods.filter((pod) => mayLeave(cache, pod)).map(({ metadata }) => metadata.uid));
}

/** All replicas are ready, and a replacement would be the same pod on a node that the scheduler chooses. */
function isStable({ metadata, spec, status }: Workload, pods: readonly Pod[]): boolean {
  return (
    metadata.deletionTimestamp === undefined &&
    !spec?.template?.spec?.nodeName &&
    status?.currentRevision === status?.updateRevision &&
    pods.length === (spec?.replicas ?? 1) &&
    pods.every(
      (pod) =>
        pod.metadata.deletionTimestamp === undefined &&
        pod.status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True'),
    )
  );
}

/** A cordon or a `NoSchedule` taint is meant to keep new pods away, and must not drain the node. */
function mayLeave(cache: Pick<ObjectCache, 'of'>, { spec }: Pod): boolean {
  const node = cache.of(resources.nodes).get(spec.nodeName ?? '');
  const isOpen =
    node !== undefined &&
    node.spec.unschedulable !== true &&
    (node.spec.taints ?? []).every(
      (taint) => taint.effect === 'PreferNoSchedule' || spec.tolerations?.some((each) => tolerates(each, taint)),
    );
  const hasLocalData = spec.volumes?.some(({ emptyDir, hostPath }) => (emptyDir ?? hostPath) !== undefined) === true;
  return isOpen && !hasLocalData && (spec.priority ?? 0) < criticalPriority;
}
