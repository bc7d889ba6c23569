/** One history of the search: its kind, the seed of its round, and its number in that round. */
export type Place = readonly [kind: 'crowded' | 'replicated' | 'roomy' | 'shared', seed: number, run: number];

/** A plausible bug: one text in one file below src/ is replaced by another. */
export interface PlantedFault {
  readonly name: string;
  readonly file: string;
  readonly right: string;
  readonly wrong: string;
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
    file: 'pod/share-table.ts',
    right: 'this.#dominantShare(used) / weight;',
    wrong: 'this.#dominantShare(used);',
  },
  {
    name: 'lost nodes count toward shares',
    foundAt: ['shared', 1, 1],
    file: 'pod/share-table.ts',
    right: 'this.#lostSlots.add(slot);',
    wrong: 'this.#lostSlots.delete(slot);',
  },
  {
    name: 'a namespace keeps its place in the queue when its share changes',
    foundAt: ['shared', 1, 174],
    file: 'queue/pending-queue.ts',
    right: 'this.#epoch === shares.epoch ? shares.changed.ids :',
    wrong: 'true ? [] :',
  },
  {
    name: 'only one namespace of a class is retried',
    foundAt: ['shared', 1, 20],
    file: 'session/decision-maker.ts',
    right: 'of podClass.parked.keys())',
    wrong: 'of [...podClass.parked.keys()].slice(0, 1))',
  },
  {
    name: 'a node that is exactly large enough is rejected',
    foundAt: ['crowded', 1, 2],
    file: 'rule/filter/node-resources-fit.ts',
    right: 'as number) < (amounts[at] as number)) return false',
    wrong: 'as number) <= (amounts[at] as number)) return false',
  },
  {
    name: 'a port on every address does not conflict with one on a single address',
    foundAt: ['crowded', 1, 49],
    file: 'cluster/port-table.ts',
    right: 'portsConflict(taken, port)',
    wrong: 'portsConflict(taken, port) && taken.address === port.address',
  },
  {
    name: 'a toleration covers taints of any effect',
    foundAt: ['replicated', 1, 4],
    file: 'pod/toleration.ts',
    right: 'tolerates(toleration, taint)',
    wrong: 'tolerates({ ...toleration, effect: taint.effect }, taint)',
  },
  {
    name: 'spread forgets that the pod itself will count',
    foundAt: ['replicated', 1, 36],
    file: 'rule/filter/pod-topology-spread.ts',
    right: 'countsItself ? 1 : 0',
    wrong: '0',
  },
  {
    name: 'minDomains is ignored',
    foundAt: ['replicated', 1, 150],
    file: 'rule/filter/pod-topology-spread.ts',
    right: 'counter.eligibleDomains < minDomains ? 0 : counter.least',
    wrong: 'counter.least',
  },
  {
    name: 'the smallest count of a domain never rises',
    foundAt: ['replicated', 1, 44],
    file: 'pod/counter.ts',
    right: 'else this.#raiseLeast();\n  }\n\n  #raiseLeast',
    wrong: '}\n\n  #raiseLeast',
  },
  {
    name: 'pods that are being deleted count for spread when a constraint is new',
    foundAt: ['roomy', 7, 196],
    file: 'cluster/topology.ts',
    right: '(pods.terminating[pod] === 1 && !counter.spec.countsTerminating)',
    wrong: 'false',
  },
  {
    name: 'anti-affinity of pods already there is ignored',
    foundAt: ['replicated', 1, 116],
    file: 'rule/filter/inter-pod-affinity.ts',
    right: '...existingAntiAffinityTests(context),',
    wrong: '',
  },
  {
    name: 'any pod may be the first of a group it does not belong to',
    foundAt: ['crowded', 1, 166],
    file: 'rule/filter/inter-pod-affinity.ts',
    right: 'matchesItself && counters.every',
    wrong: 'counters.every',
  },
  {
    name: 'a new label set is not matched against existing affinity terms',
    foundAt: ['crowded', 1, 196],
    file: 'cluster/topology.ts',
    right: 'for (const counter of this.#ofAnyOwner) if (counter.spec.criterion.matches(set)) assign(set, counter);',
    wrong: '',
  },
  {
    name: 'the tournament tree is not updated above a winner whose score fell',
    foundAt: ['replicated', 1, 20],
    file: 'ranking/ranking.ts',
    right: 'winners[base + place] === winner && winner !== slot',
    wrong: 'winners[base + place] === winner',
  },
  {
    name: 'ties are broken against the fixed order',
    foundAt: ['crowded', 1, 9],
    file: 'ranking/ranking.ts',
    right: '(ranks[left] as number) < (ranks[right] as number) ? left : right',
    wrong: '(ranks[left] as number) > (ranks[right] as number) ? left : right',
  },
  {
    name: 'a ranking does not notice that the results for untouched nodes changed',
    foundAt: ['replicated', 3, 17],
    file: 'ranking/pod-class.ts',
    right: 'changed = true;',
    wrong: '',
  },
  {
    name: 'cached results for a node survive a change of the node',
    foundAt: ['crowded', 1, 27],
    file: 'ranking/facts-table.ts',
    right: 'if (this.#versions[slot] === version) return',
    wrong: 'if (this.#versions[slot] !== -1) return',
  },
  {
    name: 'a node that changed its zone stays in its old group',
    foundAt: ['replicated', 1, 96],
    file: 'ranking/layout.ts',
    right: 'if (this.groupOf[slot] === index && index >= 0) return true;',
    wrong: 'if ((this.groupOf[slot] as number) >= 0) return true;',
  },
  {
    name: 'the last touched node is not re-evaluated',
    foundAt: ['crowded', 1, 6],
    file: 'ranking/ranking.ts',
    right: 'for (let entry = this.#cursor; entry < changes.head; entry += 1) {',
    wrong: 'for (let entry = this.#cursor; entry < changes.head - 1; entry += 1) {',
  },
  {
    name: 'victims under exhausted budgets are reprieved last',
    foundAt: ['crowded', 5, 163],
    file: 'preemption/victim-search.ts',
    right: 'if (budget.taken > budget.allowed) isViolating = true;',
    wrong: 'if (budget.taken <= budget.allowed) isViolating = true;',
  },
  {
    name: 'more pods are preempted than needed',
    foundAt: ['crowded', 1, 38],
    file: 'preemption/victim-search.ts',
    right: 'if (podClass.admits(slot)) continue;',
    wrong: 'if (false) continue;',
  },
  {
    name: 'the priority of victims matters less than their number',
    foundAt: ['crowded', 10, 1],
    file: 'preemption/victim-ranking.ts',
    right: 'this.#costs[base + 1] = search.highest;',
    wrong: 'this.#costs[base + 1] = search.count;',
  },
  {
    name: 'a nominated pod is not requeued when its victims are gone',
    foundAt: ['crowded', 1, 189],
    file: 'preemption/nominations.ts',
    right: 'if (awaited?.size === 0) ready.push(nominee);',
    wrong: '',
  },
  {
    name: 'removing a pod does not retry its node for unschedulable pods',
    foundAt: ['crowded', 1, 30],
    file: 'cluster/cluster.ts',
    right: '    this.nodes.relieved.touch(slot);\n',
    wrong: '',
  },
  {
    name: 'a what-if simulation leaves a pod on the node where it was tried',
    foundAt: ['crowded', 1, 1],
    file: 'plan/simulation.ts',
    right: 'this.#undo.reverse()',
    wrong: 'this.#undo.slice(1).reverse()',
  },
];
