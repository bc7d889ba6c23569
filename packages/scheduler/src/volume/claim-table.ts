import type { NodeSelector } from '@berth/api';
import type { NodeFacts } from '../node/node-facts.ts';
import { compileTerm, type NodeSelection } from '../pod/node-selection.ts';

/** What scheduling reads of a volume claim and, once it is bound, of its volume. */
export interface VolumeClaim {
  readonly namespace: string;
  readonly name: string;
  /**
   * `waiting`: will be bound when its first pod is scheduled. `pending`: must be bound before a pod can be scheduled.
   */
  readonly state: 'bound' | 'waiting' | 'pending';
  /** Nodes that can reach the volume, or that one could be made for; absent: all. */
  readonly nodeAffinity?: NodeSelector;
  /** Why other nodes are rejected or, while the claim is pending, why all nodes are. */
  readonly reason?: string;
  /** The storage driver that has the volume, or will make it. */
  readonly driver?: string;
  /** Its pods go only to nodes that have the driver. */
  readonly needsDriver?: boolean;
  /** While its volume group has no node: the `cpu` and `memory` that all pods of the group request. */
  readonly groupRequests?: Readonly<Record<string, string>>;
}

/** A claim with its node affinity compiled. */
export interface KnownClaim {
  readonly state: VolumeClaim['state'];
  /** Changes whenever the claim does. */
  readonly version: number;
  readonly reason: string | undefined;
  readonly driver: string | undefined;
  readonly needsDriver: boolean;
  readonly groupRequests: VolumeClaim['groupRequests'];
  reaches(node: NodeFacts): boolean;
}

/** The volume claims of the cluster. */
export class ClaimTable {
  readonly #claims = new Map<string, KnownClaim>();
  #versions = 0;

  find(namespace: string, name: string): KnownClaim | undefined {
    return this.#claims.get(`${namespace}/${name}`);
  }

  set({ namespace, name, state, nodeAffinity, reason, driver, needsDriver = false, groupRequests }: VolumeClaim): void {
    const terms: readonly NodeSelection[] | undefined = nodeAffinity?.nodeSelectorTerms.map((term) =>
      compileTerm(term, false),
    );
    this.#claims.set(`${namespace}/${name}`, {
      state,
      version: this.#versions++,
      reason,
      driver,
      needsDriver,
      groupRequests,
      reaches: (node) => terms === undefined || terms.some((term) => term.matches(node)),
    });
  }

  remove(namespace: string, name: string): void {
    this.#claims.delete(`${namespace}/${name}`);
  }
}
