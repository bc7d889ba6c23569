import { type Mutant, mutant } from './mutant.ts';

/** Bugs in scheduling, for the cluster simulation. */
export const schedulerMutants: readonly Mutant[] = [
  mutant('B13', 'a pod whose binding failed is not scheduled again', [
    'control-plane/src/scheduling/session-step.ts',
    'session.release(change.uid);',
    '',
  ]),
  mutant('B14', 'finished pods keep their share of the capacity of a node', [
    'scheduler/src/session/pod-tracker.ts',
    "if (phase === 'over') return false;",
    "if (phase === 'over' && !isSet(nodeName)) return false;",
  ]),
  mutant('B15', 'a pod that requests exactly the free capacity of a node does not fit', [
    'scheduler/src/rule/filter/node-resources-fit.ts',
    ') < (amounts[at] as number)',
    ') <= (amounts[at] as number)',
  ]),
  mutant('D13', 'the scheduler does not notice a taint that is appended to a node', [
    'scheduler/src/node/node-facts.ts',
    'left.taints.length === right.taints.length &&',
    'left.taints.length <= right.taints.length &&',
  ]),
  mutant('D14', 'the scheduler does not free the host ports of a pod that leaves its node', [
    'scheduler/src/cluster/cluster.ts',
    'if (spec.hostPorts.length > 0) this.ports.vacate(slot, spec.hostPorts);',
    '',
  ]),
  mutant('D15', 'a pod whose request equals the free capacity of a node does not fit', [
    'scheduler/src/rule/filter/node-resources-fit.ts',
    'as number) < (amounts[at] as number)) return false;',
    'as number) <= (amounts[at] as number)) return false;',
  ]),
  mutant('D16', 'a pod whose binding failed is not queued for scheduling again', [
    'scheduler/src/session/pod-tracker.ts',
    '!== podState.assumed) return;\n    this.#withdraw(id);\n    this.#enqueue(id);',
    '!== podState.assumed) return;\n    this.#withdraw(id);\n    this.#cluster.pods.state[id] = podState.pending;',
  ]),
];
