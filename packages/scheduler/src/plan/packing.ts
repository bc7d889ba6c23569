import type { Cluster } from '../cluster/cluster.ts';
import type { SpecFacts } from '../pod/pod-spec.ts';
import type { PodId } from '../pod/pod-table.ts';
import { shareInUse } from '../rule/score/share-in-use.ts';
import { Simulation } from './simulation.ts';

/** A pod, the node that the scheduler would choose for it, and by how much that node scores better. */
export interface Step {
  readonly pod: PodId;
  readonly to: number;
  readonly gain: number;
}

/** The nodes that are used less than `percent`, emptiest first, with the pods that keep each from being free. */
export function lightNodes(
  { nodes, pods }: Cluster,
  percent: number,
): readonly (readonly [number, readonly PodId[]])[] {
  const useOf = (slot: number): number => 100 * shareInUse(nodes, slot, 0, 0);
  const placed = pods
    .ids()
    .filter((pod) => (pods.slot[pod] as number) >= 0 && pods.pinned[pod] === 0 && pods.terminating[pod] === 0);
  return [...Map.groupBy(placed, (pod) => pods.slot[pod] as number)]
    .filter(([slot]) => useOf(slot) < percent)
    .sort(([left], [right]) => useOf(left) - useOf(right) || left - right);
}

/** The steps that move all these pods from one node to fuller nodes; none if one of the pods would stay. */
export function emptyingSteps(
  cluster: Cluster,
  from: number,
  pods: readonly PodId[],
  stepOf: (pod: PodId) => Step,
  take: (simulation: Simulation, step: Step) => void,
): readonly Step[] {
  using trial = new Simulation(cluster);
  const useOf = (slot: number): number => shareInUse(cluster.nodes, slot, 0, 0);
  const steps: Step[] = [];
  for (const pod of pods) {
    const step = stepOf(pod);
    const { weighedCpu, weighedMemory } = (cluster.pods.specs[pod] as SpecFacts).requests;
    // The evicted pod still counts on its node while its replacement is scheduled, which raises that node's score.
    const ownScore = 100 * (shareInUse(cluster.nodes, from, weighedCpu, weighedMemory) - useOf(from));
    if (step.gain <= Math.ceil(ownScore) || useOf(step.to) <= useOf(from)) return [];
    steps.push(step);
    take(trial, step);
  }
  return steps;
}
