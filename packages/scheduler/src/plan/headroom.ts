import type { Cluster } from '../cluster/cluster.ts';
import type { PodId } from '../pod/pod-table.ts';
import type { PodClass } from '../ranking/pod-class.ts';
import { Simulation } from './simulation.ts';

/** How many more replicas of a pod fit. */
export interface Headroom {
  readonly fits: number;
  /** Whether the count ended at the limit asked for and not at the capacity. */
  readonly isLimited: boolean;
  /** The number of replicas by node. */
  readonly byNode: ReadonlyMap<string, number>;
}

/** Places the unplaced `replicas` one at a time, with all rules, until one does not fit or none is left. */
export function tryHeadroom(cluster: Cluster, replicas: readonly PodId[], classOf: (pod: PodId) => PodClass): Headroom {
  using simulation = new Simulation(cluster);
  const byNode = new Map<string, number>();
  let fits = 0;
  for (const pod of replicas) {
    const podClass = classOf(pod);
    const slot = podClass.best();
    if (slot < 0) break;
    simulation.place(pod, slot, podClass.chooseDevices(slot));
    const name = cluster.nodes.nameOf(slot);
    byNode.set(name, (byNode.get(name) ?? 0) + 1);
    fits += 1;
  }
  return { fits, isLimited: fits === replicas.length, byNode };
}
