import { type Pod, resources, type Stored, startDependencies } from '@berth/api';
import { hostMountsOf } from '@berth/api/backup';
import { imageObstacle, imageOrigins } from '@berth/api/images';
import type { View } from '../controller.ts';
import { availableNeeded } from '../order/pod-dependency.ts';
import { isReady as isPodReady } from '../pod-state.ts';
import { isReady } from '../volume-copy/claimed-volume.ts';
import { placementObstacle } from '../volume-copy/copy-placement.ts';
import type { Finding } from './data-survival.ts';
import type { Loss } from './lost-machines.ts';
import type { StackService } from './stack-parts.ts';

const { loadedImages, nodes } = resources;

export function servingPods({ pods }: StackService, view: View): readonly Stored<Pod>[] {
  return pods.filter((pod) => isPodReady(pod) && isReady(pod.spec.nodeName ?? '', view));
}

/** The first nodes on which a sleeping service could wake. Two show that it depends on none. */
export function wakingNodes({ sleeper }: StackService, view: View, lost: readonly string[] = []): readonly string[] {
  if (sleeper === undefined) return [];
  return view
    .of(nodes)
    .list()
    .values()
    .filter((node) => !lost.includes(node.metadata.name) && placementObstacle(node, [], view, [sleeper]) === undefined)
    .map(({ metadata }) => metadata.name)
    .take(2)
    .toArray();
}

function isLost({ spec }: Pod, loss: Loss): boolean {
  return loss.nodes.includes(spec.nodeName ?? '');
}

/** The findings about its data decide where such a service goes. */
function followsVolumes({ volumes }: StackService, loss: Loss): boolean {
  return volumes.some(({ location }) => loss.nodes.includes(location.nodeName));
}

/** Why the replacement of a lost pod would not start. */
function replacementObstacle(pod: Stored<Pod>, loss: Loss, view: View): string | undefined {
  const node = view.of(nodes).get(loss.replacements?.get(pod.metadata.uid) ?? '');
  if (node === undefined) return 'no other server has the capacity for it and meets its constraints';
  const obstacle = imageObstacle(pod, node, {
    records: view.of(loadedImages).list(),
    origins: imageOrigins(loss.nodes.flatMap((name) => view.of(nodes).get(name) ?? [])),
    sources: () =>
      view
        .of(nodes)
        .list()
        .filter(({ metadata }) => !loss.nodes.includes(metadata.name)),
  });
  return obstacle?.isCopied ? undefined : obstacle?.message;
}

/** Why new replicas would wait without end for a service that they depend on. */
function dependencyObstacle(
  service: StackService,
  all: readonly StackService[],
  loss: Loss,
  view: View,
  seen: Set<StackService> = new Set([service]),
): string | undefined {
  for (const { kind, name, until } of startDependencies(service.pods[0] ?? {})) {
    const other = all.find(({ workload }) => workload.kind === kind && workload.metadata.name === name);
    if (other === undefined || kind !== 'Deployment' || seen.has(other)) continue;
    seen.add(other);
    const serving = servingPods(other, view);
    const kept = serving.filter((pod) => !isLost(pod, loss)).length;
    const needed = until === 'started' ? Math.min(1, other.wanted) : availableNeeded(other.wanted);
    if (kept >= needed) continue;
    const returning = serving.filter(
      (pod) => isLost(pod, loss) && (followsVolumes(other, loss) || replacementObstacle(pod, loss, view) === undefined),
    );
    const count = kept + (dependencyObstacle(other, all, loss, view, seen) === undefined ? returning.length : 0);
    if (count < needed) return `it waits for ${other.name}, which would have ${count} of ${other.wanted} replicas`;
  }
  return undefined;
}

/** What happens to the replicas of a service, apart from its data. Undefined if that does not interrupt it. */
export function replicaFinding(
  service: StackService,
  all: readonly StackService[],
  loss: Loss,
  view: View,
): Finding | undefined {
  const finding = (outcome: Finding['outcome'], reason: string): Finding => ({
    outcome,
    service: service.name,
    reason,
  });
  if (service.sleeper !== undefined && !followsVolumes(service, loss))
    return wakingNodes(service, view, loss.nodes).length === 0 && wakingNodes(service, view).length > 0
      ? finding('StaysDown', 'it sleeps, and can wake on no other server')
      : undefined;
  const lost = service.pods.filter((pod) => isLost(pod, loss));
  if (lost.length === 0 || servingPods(service, view).some((pod) => !isLost(pod, loss))) return undefined;
  if (loss.replacements === undefined)
    return finding('Unknown', 'the cluster is too large to check where it would start; use "berth plan --lose"');
  const waiting = dependencyObstacle(service, all, loss, view);
  if (followsVolumes(service, loss)) return waiting === undefined ? undefined : finding('StaysDown', waiting);
  const obstacles = lost.map((pod) => replacementObstacle(pod, loss, view));
  const obstacle = obstacles.includes(undefined) ? waiting : obstacles[0];
  if (obstacle !== undefined) return finding('StaysDown', obstacle);
  const [mount] = lost.flatMap(({ spec }) => hostMountsOf(spec));
  return mount === undefined
    ? finding('Returns', 'it starts on another server')
    : { ...finding('Unknown', `it is not known whether another server has ${mount.path}`), volume: mount.path };
}
