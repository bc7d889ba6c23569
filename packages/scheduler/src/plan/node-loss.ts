import { tolerates } from '@berth/api';
import type { Cluster } from '../cluster/cluster.ts';
import type { NodeFacts } from '../node/node-facts.ts';
import type { SpecFacts } from '../pod/pod-spec.ts';
import { type PodId, podState } from '../pod/pod-table.ts';
import type { PodClass } from '../ranking/pod-class.ts';
import { Simulation } from './simulation.ts';

/** What happens when nodes are lost. */
export interface NodeLoss {
  /** Pods that would run elsewhere. */
  readonly moved: number;
  /** Uids of pods that would find no other node. */
  readonly stranded: readonly string[];
}

const unreachable = { key: 'node.kubernetes.io/unreachable', effect: 'NoExecute' };

/**
 * Simulates the loss of nodes. The nodes are tainted as unreachable, and pods that do not tolerate that are placed
 * again as if they were new, highest priority first. No pods are preempted for them.
 */
export function tryNodeLoss(
  cluster: Cluster,
  slots: readonly number[],
  classOf: (pod: PodId) => PodClass,
  onPlace?: (uid: string, nodeName: string) => void,
): NodeLoss {
  using simulation = new Simulation(cluster);
  for (const slot of slots) simulation.relabel(slot, lost(cluster.nodes.facts[slot] as NodeFacts));
  const leaving = slots.flatMap((slot) => cluster.podsOn(slot)).filter((pod) => leaves(cluster, pod));
  leaving.sort((left, right) => priorityOf(cluster, right) - priorityOf(cluster, left) || left - right);
  for (const pod of leaving) simulation.remove(pod);
  const stranded: string[] = [];
  for (const pod of leaving) {
    const podClass = classOf(pod);
    const slot = podClass.best();
    if (slot < 0) stranded.push(cluster.pods.uids[pod] as string);
    else {
      simulation.place(pod, slot, podClass.chooseDevices(slot));
      onPlace?.(cluster.pods.uids[pod] as string, (cluster.nodes.facts[slot] as NodeFacts).name);
    }
  }
  return { moved: leaving.length - stranded.length, stranded };
}

function lost(facts: NodeFacts): NodeFacts {
  return { ...facts, taints: [...facts.taints, unreachable, { ...unreachable, effect: 'NoSchedule' }] };
}

/**
 * Whether the pod has to be placed again. False if it tolerates the taint indefinitely, is only nominated, or is
 * already terminating.
 */
function leaves({ pods }: Cluster, pod: PodId): boolean {
  const { tolerations } = pods.specs[pod] as SpecFacts;
  const isNominated = pods.state[pod] === podState.nominated;
  const stays = tolerations.some(
    (toleration) => toleration.tolerationSeconds === undefined && tolerates(toleration, unreachable),
  );
  return !stays && !isNominated && pods.terminating[pod] === 0;
}

function priorityOf({ pods }: Cluster, pod: PodId): number {
  return (pods.specs[pod] as SpecFacts).priority;
}
