import { resources, zoneOfNode } from '@berth/api';
import type { Fork } from '../fork/fork.ts';
import { indexOf, type ObjectView, replacing } from '../model/route-stand-ins.ts';
import type { ClusterState } from './cluster-state.ts';
import { type Comparison, listed } from './comparison.ts';
import { unplaceable } from './pod-replacement.ts';

// A sleeping workload has no pod that a fault could affect. Waking them all would overstate the load, so the scheduler
// is asked about each one alone.

/** The sleeping workloads whose pod fits on none of the view's nodes, by ID, with the scheduler's reason. */
async function unwakeable(fork: Fork, state: ClusterState, view: ObjectView): Promise<ReadonlyMap<string, string>> {
  const obstacles = await unplaceable(fork, view, state.sleeping, new Map());
  return new Map(obstacles.map(({ message, workload }) => [workload.id, message]));
}

/** A sleeping workload must still have a node after the faults. */
export async function compareWakes(comparison: Comparison, fork: Fork): Promise<void> {
  const { after, before } = comparison;
  if (after.sleeping.length === 0) return;
  const known = await unwakeable(fork, before, before);
  for (const [id, why] of await unwakeable(fork, after, after))
    comparison.add('routesServed', {
      id: `wake:${id}`,
      subject: id,
      message: `${id} sleeps, and a request could not wake it: ${why}`,
      severity: known.has(id) ? 'existing' : 'failure',
    });
  const names = listed(after.sleeping.map(({ id }) => id));
  comparison.notJudged.add(`whether enough capacity is free to wake ${names}`);
}

/** The IDs of the sleeping workloads whose pod fits on no node outside the zone. */
export async function confinedSleepers(fork: Fork, state: ClusterState, zone: string): Promise<readonly string[]> {
  const { nodes } = resources;
  const others = () =>
    state
      .of(nodes)
      .list()
      .filter((node) => zoneOfNode(node) !== zone);
  const view = replacing(state, { [nodes.resource]: () => indexOf(nodes.resource, others()) });
  return [...(await unwakeable(fork, state, view)).keys()];
}
