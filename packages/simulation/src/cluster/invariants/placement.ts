import { localVolumeLocation, type Node, type PersistentVolume, podClaims, resources, type Stored } from '@berth/api';
import { appOf, cpuMillisOf, isDeleting, isFinished, type StoredPod, type StoredState } from './stored-state.ts';

/**
 * Why the hard constraints of the simulated workloads keep a pod from a node; undefined if they do not. Terminating
 * pods hold their resources, and `strict` decides whether they also count for anti-affinity.
 */
export function obstacleOf(
  state: StoredState,
  pod: StoredPod,
  node: Stored<Node>,
  { cpuMillis, strict }: { readonly cpuMillis: number; readonly strict: boolean },
): string | undefined {
  const { labels, name } = node.metadata;
  const others = state
    .of(resources.pods)
    .by('node', name)
    .filter((other) => other.metadata.uid !== pod.metadata.uid && !isFinished(other));
  const usedMillis = others.reduce((sum, other) => sum + cpuMillisOf(other), 0);
  if (cpuMillisOf(pod) > 0 && usedMillis + cpuMillisOf(pod) > cpuMillis)
    return `${usedMillis}m of its ${cpuMillis}m CPU are in use`;
  const port = hostPortOf(pod);
  if (port !== undefined && others.some((other) => hostPortOf(other) === port)) return `host port ${port} is in use`;
  if (Object.entries(pod.spec.nodeSelector ?? {}).some(([key, value]) => labels?.[key] !== value))
    return 'it does not match the node selector';
  const isSibling = (other: StoredPod): boolean => appOf(other) === appOf(pod) && (strict || !isDeleting(other));
  if (pod.spec.affinity?.podAntiAffinity !== undefined && others.some(isSibling))
    return 'the anti-affinity forbids another replica';
  const volumeNode = volumesOf(state, pod)
    .map((volume) => localVolumeLocation(volume)?.nodeName ?? name)
    .find((each) => each !== name);
  return volumeNode && `the volume is on ${volumeNode}`;
}

export function isDaemon({ metadata }: StoredPod): boolean {
  return metadata.ownerReferences?.[0]?.kind === 'DaemonSet';
}

/** The node that a pod of a DaemonSet is meant for. */
export function targetNodeOf({ spec }: StoredPod): string | undefined {
  const terms = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  return terms?.[0]?.matchFields?.[0]?.values?.[0] ?? spec.nodeName;
}

function hostPortOf({ spec }: StoredPod): number | undefined {
  return spec.containers[0]?.ports?.[0]?.hostPort;
}

/** The namespace and name of the pod's claim, if it has one. */
export function claimKeyOf(pod: StoredPod): string | undefined {
  const [claim] = podClaims(pod);
  return claim === undefined ? undefined : `${pod.metadata.namespace}/${claim.name}`;
}

function volumesOf(state: StoredState, pod: StoredPod): readonly PersistentVolume[] {
  return podClaims(pod).flatMap(({ name }) => {
    const claim = state.of(resources.persistentVolumeClaims).get(`${pod.metadata.namespace}/${name}`);
    return state.of(resources.persistentVolumes).get(claim?.spec?.volumeName ?? '') ?? [];
  });
}
