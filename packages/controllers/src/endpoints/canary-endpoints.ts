import { type Pod, type ReplicaSet, resources, type Service, type Stored } from '@berth/api';
import {
  canaryPreviewAnnotation,
  canaryStateOf,
  canaryWeight,
  type EndpointSplit,
  parsePreviewHeader,
  verdictOf,
  withheldPods,
} from '@berth/api/rollout';
import type { AnyObject, Controller, ObjectKey, View } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { controllerOf, isDeleting } from '../ownership.ts';
import { isReady } from '../pod-state.ts';
import { servicesOfPod } from './service-pods.ts';

const { deployments, replicaSets } = resources;

export interface CanaryEndpoint {
  readonly split: EndpointSplit;
  /** The pod's revision has 0% of the traffic, or it is a canary pod that is not ready. */
  readonly isWithheld: boolean;
}

/** By the name of the pod. */
export type CanaryEndpoints = ReadonlyMap<string, CanaryEndpoint>;

/** What the endpoints of a canary depend on, besides their pods. */
export const canaryWatches: Controller['watches'] = [
  {
    resource: replicaSets.resource,
    keys(set, view) {
      const siblings = [set, ...view.of(replicaSets).ownedBy(controllerOf(set)?.uid ?? '')];
      const isSplit = siblings.some(canaryStateOf);
      return isSplit ? servicesOfTemplate(set, view) : [];
    },
  },
  {
    resource: deployments.resource,
    keys: (deployment, view) =>
      deployment.metadata.annotations?.[canaryPreviewAnnotation] === undefined
        ? []
        : servicesOfTemplate(deployment, view),
  },
];

function servicesOfTemplate(workload: AnyObject, view: View): readonly ObjectKey[] {
  const labels = (workload as Stored<ReplicaSet>).spec.template?.metadata?.labels ?? {};
  return servicesOfPod({ ...workload, metadata: { ...workload.metadata, labels } }, view);
}

interface Revision {
  readonly set: Stored<ReplicaSet>;
  readonly pods: readonly Stored<Pod>[];
  readonly weight: number | undefined;
}

/** The pods of a Service whose Deployments divide their traffic between revisions. */
export function canaryEndpoints(service: Stored<Service>, pods: readonly Stored<Pod>[], view: View): CanaryEndpoints {
  const byOwner = Map.groupBy(pods, (pod) => {
    const owner = controllerOf(pod);
    return owner?.kind === 'ReplicaSet' ? owner.name : '';
  });
  const setNamed = (name: string) => view.of(replicaSets).get(keyOf(service.metadata.namespace, name));
  const revisions = [...byOwner].flatMap(([name, own]): Revision | [] => {
    const set = setNamed(name);
    if (set === undefined || controllerOf(set) === undefined) return [];
    const stable = canaryStateOf(set)?.stable;
    // A Service that selects only the new revision has nothing to divide.
    const isSplit = stable !== undefined && (byOwner.has(stable) || expectsPods(service, setNamed(stable)));
    return { set, pods: own, weight: isSplit ? canaryWeight(set) : undefined };
  });
  const groups = [...Map.groupBy(revisions, ({ set }) => controllerOf(set)?.name ?? '')];
  return new Map(groups.flatMap(([group, own]) => groupEndpoints(group, own, view)));
}

function expectsPods({ spec }: Stored<Service>, set: Stored<ReplicaSet> | undefined): boolean {
  const labels = set?.spec.template?.metadata?.labels;
  return (
    (set?.spec.replicas ?? 0) > 0 &&
    Object.entries(spec.selector ?? {}).every(([key, value]) => labels?.[key] === value)
  );
}

function groupEndpoints(
  group: string,
  revisions: readonly Revision[],
  view: View,
): (readonly [string, CanaryEndpoint])[] {
  if (revisions.every(({ weight }) => weight === undefined)) return [];
  const isUp = (pod: Stored<Pod>): boolean => isReady(pod) && !isDeleting(pod);
  const sets = new Map(revisions.flatMap(({ pods, set }) => pods.map((pod) => [pod, set] as const)));
  const withheld = withheldPods([...sets.keys()], (pod) => sets.get(pod));
  return revisions.flatMap(({ pods, set, weight }) => {
    const preview = previewOf(set, group, view);
    return pods.map((pod): readonly [string, CanaryEndpoint] => {
      if (weight === undefined) return [pod.metadata.name, { split: { group }, isWithheld: withheld.has(pod) }];
      const split = isUp(pod) ? { group, share: weight, ...(preview && { preview }) } : { group, share: 0 };
      return [pod.metadata.name, { split, isWithheld: withheld.has(pod) }];
    });
  });
}

function previewOf(set: Stored<ReplicaSet>, name: string, view: View): string | undefined {
  if (canaryStateOf(set)?.phase !== 'steps' || verdictOf(set) !== undefined) return undefined;
  const deployment = view.of(deployments).get(keyOf(set.metadata.namespace, name));
  const text = deployment?.metadata.annotations?.[canaryPreviewAnnotation];
  return parsePreviewHeader(text) && text;
}

/** Leaves out the canary pods without a share, which must not decide whether the Service has a ready pod. */
export function withoutIdleCanaries(pods: readonly Stored<Pod>[], canaries: CanaryEndpoints): readonly Stored<Pod>[] {
  return pods.filter(({ metadata }) => canaries.get(metadata.name)?.split.share !== 0);
}
