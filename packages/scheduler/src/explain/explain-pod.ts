import { Simulation } from '../plan/simulation.ts';
import { type PodId, podState } from '../pod/pod-table.ts';
import { notPinned } from '../ranking/diagnosis.ts';
import type { PodClass } from '../ranking/pod-class.ts';
import type { Explanation } from './explanation.ts';
import { queuePlaceOf } from './queue-place.ts';
import { type SuggestDependencies, suggest } from './suggest.ts';
import { evaluateNodes } from './verdicts.ts';

const states: Readonly<Record<number, Explanation['state']>> = {
  [podState.pending]: 'pending',
  [podState.gated]: 'gated',
  [podState.parked]: 'unschedulable',
  [podState.assumed]: 'assumed',
  [podState.bound]: 'bound',
  [podState.nominated]: 'promised',
};

/** `pin` is the slot of the node that the pod is pinned to, or `notPinned`. */
export function explainPod(parts: SuggestDependencies, pod: PodId, podClass: PodClass, pin: number): Explanation {
  const { cluster } = parts;
  const { pods, nodes } = cluster;
  const slot = pods.slot[pod] as number;
  const share = cluster.shares.shareOf(pods.namespaceOf(pod));
  const queue = queuePlaceOf(cluster, pod);
  using simulation = new Simulation(cluster);
  if (slot >= 0) simulation.remove(pod);
  const verdicts = evaluateNodes(cluster, podClass, pin);
  const fits = verdicts.nodes[0]?.score !== undefined;
  const candidates = pin === notPinned ? verdicts.slots : verdicts.slots.filter((each) => each === pin);
  return {
    uid: pods.uids[pod] as string,
    state: states[pods.state[pod] as number] ?? 'pending',
    node: slot < 0 ? undefined : nodes.nameOf(slot),
    nodes: verdicts.nodes,
    suggestions: fits || slot >= 0 ? [] : suggest(parts, podClass, candidates),
    share,
    queue,
  };
}
