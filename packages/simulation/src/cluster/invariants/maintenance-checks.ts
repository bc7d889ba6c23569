import { resources, zoneLabel } from '@berth/api';
import { conditionOf, type StoredState } from './stored-state.ts';
import type { Fail, Problem } from './violation.ts';

const { nodeMaintenances, nodes } = resources;

/** The maintenances that wait for a slot stay within one zone and their slots, and never share a node. */
export function checkSlots(state: StoredState, fail: Fail): void {
  const admitted = state
    .of(nodeMaintenances)
    .list()
    .filter((each) => each.spec.slots !== undefined && conditionOf(each, 'Admitted')?.status === 'True');
  const names = admitted.map(({ spec }) => spec.nodeName);
  const zones = new Set(names.map((name) => state.of(nodes).get(name)?.metadata.labels?.[zoneLabel]));
  const slots = Math.max(0, ...admitted.map(({ spec }) => spec.slots ?? 0));
  if (zones.size > 1 || names.length > slots || new Set(names).size < names.length)
    fail(17, `[${names}] are in maintenance together (zones: ${zones.size}, slots: ${slots})`);
}

/** After all maintenances, exactly the nodes that the user has cordoned are cordoned. */
export function* cordonProblems(state: StoredState, wanted: ReadonlySet<string>): Generator<Problem, void, undefined> {
  for (const { metadata, spec } of state.of(nodes).list()) {
    const isWanted = wanted.has(metadata.name);
    if ((spec.unschedulable === true) !== isWanted)
      yield {
        invariant: 17,
        message: `${metadata.name} ${isWanted ? "has lost the user's cordon" : 'stays cordoned'}`,
      };
  }
}
