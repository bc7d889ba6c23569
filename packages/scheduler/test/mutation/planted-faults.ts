import type { Patch } from '../../../../test/mutants/source-patches.ts';

/** One history of the search: its kind, the seed of its round, and its number in that round. */
export type Place = readonly [kind: 'crowded' | 'replicated' | 'roomy' | 'shared', seed: number, run: number];

/** A plausible bug. */
export interface PlantedFault extends Patch {
  readonly name: string;
  /**
   * The history that detected the fault, which is tried first. If it no longer does, the full search runs and prints
   * another.
   */
  readonly foundAt?: Place;
}

/** Faults in filters, counters, indexes, preemption and simulations, where they would be silent. */
export const plantedFaults: readonly PlantedFault[] = [
  {
    name: 'weights are ignored',
    foundAt: ['roomy', 1, 175],
    file: 'scheduler/src/pod/share-table.ts',
    find: 'this.#dominantShare(used) / weight;',
    replace: 'this.#dominantShare(used);',
  },
  {
    name: 'lost nodes count toward shares',
    foundAt: ['shared', 1, 1],
    file: 'scheduler/src/pod/share-table.ts',
    find: 'this.#lostSlots.add(slot);',
    replace: 'this.#lostSlots.delete(slot);',
  },
  {
    name: 'a namespace keeps its place in the queue when its share changes',
    foundAt: ['shared', 1, 174],
    file: 'scheduler/src/queue/pending-queue.ts',
    find: 'this.#epoch === shares.epoch ? shares.changed.ids :',
    replace: 'true ? [] :',
  },
  {
    name: 'only one namespace of a class is retried',
    foundAt: ['shared', 1, 20],
    file: 'scheduler/src/session/decision-maker.ts',
    find: 'of podClass.parked.keys())',
    replace: 'of [...podClass.parked.keys()].slice(0, 1))',
  },
  {
    name: 'a node that is exactly large enough is rejected',
    foundAt: ['crowded', 1, 2],
    file: 'scheduler/src/rule/filter/node-resources-fit.ts',
    find: 'as number) < (amounts[at] as number)) return false',
    replace: 'as number) <= (amounts[at] as number)) return false',
  },
  {
    name: 'a port on every address does not conflict with one on a single address',
    foundAt: ['crowded', 1, 49],
    file: 'scheduler/src/cluster/port-table.ts',
    find: 'portsConflict(taken, port)',
    replace: 'portsConflict(taken, port) && taken.address === port.address',
  },
  {
    name: 'a toleration covers taints of any effect',
    foundAt: ['replicated', 1, 4],
    file: 'scheduler/src/pod/toleration.ts',
    find: 'tolerates(toleration, taint)',
    replace: 'tolerates({ ...toleration, effect: taint.effect }, taint)',
  },
  {
    name: 'spread forgets that the pod itself will count',
    foundAt: ['replicated', 1, 36],
    file: 'scheduler/src/rule/filter/pod-topology-spread.ts',
    find: 'countsItself ? 1 : 0',
    replace: '0',
  },
  {
    name: 'minDomains is ignored',
    foundAt: ['replicated', 1, 150],
    file: 'scheduler/src/rule/filter/pod-topology-spread.ts',
    find: 'counter.eligibleDomains < minDomains ? 0 : counter.least',
    replace: 'counter.least',
  },
  {
    name: 'the smallest count of a domain never rises',
    foundAt: ['replicated', 1, 44],
    file: 'scheduler/src/pod/counter.ts',
    find: 'else this.#raiseLeast();\n  }\n\n  #raiseLeast',
    replace: '}\n\n  #raiseLeast',
  },
  {
    name: 'pods that are being deleted count for spread when a constraint is new',
    foundAt: ['roomy', 7, 196],
    file: 'scheduler/src/cluster/topology.ts',
    find: '(pods.terminating[pod] === 1 && !counter.spec.countsTerminating)',
    replace: 'false',
  },
  {
    name: 'anti-affinity of pods already there is ignored',
    foundAt: ['replicated', 1, 116],
    file: 'scheduler/src/rule/filter/inter-pod-affinity.ts',
    find: '...existingAntiAffinityTests(context),',
    replace: '',
  },
  {
    name: 'any pod may be the first of a group it does not belong to',
    foundAt: ['crowded', 1, 166],
    file: 'scheduler/src/rule/filter/inter-pod-affinity.ts',
    find: 'matchesItself && counters.every',
    replace: 'counters.every',
  },
  {
    name: 'a new label set is not matched against existing affinity terms',
    foundAt: ['crowded', 1, 196],
    file: 'scheduler/src/cluster/topology.ts',
    find: 'for (const counter of this.#ofAnyOwner) if (counter.spec.criterion.matches(set)) assign(set, counter);',
    replace: '',
  },
  {
    name: 'the tournament tree is not updated above a winner whose score fell',
    foundAt: ['replicated', 1, 20],
    file: 'scheduler/src/ranking/ranking.ts',
    find: 'winners[base + place] === winner && winner !== slot',
    replace: 'winners[base + place] === winner',
  },
  {
    name: 'ties are broken against the fixed order',
    foundAt: ['crowded', 1, 9],
    file: 'scheduler/src/ranking/ranking.ts',
    find: '(ranks[left] as number) < (ranks[right] as number) ? left : right',
    replace: '(ranks[left] as number) > (ranks[right] as number) ? left : right',
  },
  {
    name: 'a ranking does not notice that the results for untouched nodes changed',
    foundAt: ['replicated', 3, 17],
    file: 'scheduler/src/ranking/pod-class.ts',
    find: 'changed = true;',
    replace: '',
  },
  {
    name: 'cached results for a node survive a change of the node',
    foundAt: ['crowded', 1, 27],
    file: 'scheduler/src/ranking/facts-table.ts',
    find: 'if (this.#versions[slot] === version) return',
    replace: 'if (this.#versions[slot] !== -1) return',
  },
  {
    name: 'a node that changed its zone stays in its old group',
    foundAt: ['replicated', 1, 96],
    file: 'scheduler/src/ranking/layout.ts',
    find: 'if (this.groupOf[slot] === index && index >= 0) return true;',
    replace: 'if ((this.groupOf[slot] as number) >= 0) return true;',
  },
  {
    name: 'the last touched node is not re-evaluated',
    foundAt: ['crowded', 1, 6],
    file: 'scheduler/src/ranking/ranking.ts',
    find: 'for (let entry = this.#cursor; entry < changes.head; entry += 1) {',
    replace: 'for (let entry = this.#cursor; entry < changes.head - 1; entry += 1) {',
  },
  {
    name: 'victims under exhausted budgets are reprieved last',
    foundAt: ['crowded', 5, 163],
    file: 'scheduler/src/preemption/victim-search.ts',
    find: 'if (budget.taken > budget.allowed) isViolating = true;',
    replace: 'if (budget.taken <= budget.allowed) isViolating = true;',
  },
  {
    name: 'more pods are preempted than needed',
    foundAt: ['crowded', 1, 75],
    file: 'scheduler/src/preemption/victim-search.ts',
    find: 'if (podClass.admits(slot)) continue;',
    replace: 'if (false) continue;',
  },
  {
    name: 'the priority of victims matters less than their number',
    foundAt: ['crowded', 10, 1],
    file: 'scheduler/src/preemption/victim-ranking.ts',
    find: 'this.#costs[base + 1] = search.highest;',
    replace: 'this.#costs[base + 1] = search.count;',
  },
  {
    name: 'a nominated pod is not requeued when its victims are gone',
    foundAt: ['crowded', 1, 189],
    file: 'scheduler/src/preemption/nominations.ts',
    find: 'if (awaited?.size === 0) ready.push(nominee);',
    replace: '',
  },
  {
    name: 'removing a pod does not retry its node for unschedulable pods',
    foundAt: ['crowded', 1, 30],
    file: 'scheduler/src/cluster/cluster.ts',
    find: '    this.nodes.relieved.touch(slot);\n',
    replace: '',
  },
  {
    name: 'a what-if simulation leaves a pod on the node where it was tried',
    foundAt: ['crowded', 1, 1],
    file: 'scheduler/src/plan/simulation.ts',
    find: 'this.#undo.reverse()',
    replace: 'this.#undo.slice(1).reverse()',
  },
];
