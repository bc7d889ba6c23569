/** A storage driver on a node. */
export interface NodeDriver {
  readonly name: string;
  /** The maximum number of this driver's volumes on the node. Absent means unlimited. */
  readonly volumesMax?: number;
}

/** A claim that pods of a node use. */
interface ClaimUse {
  readonly namespace: string;
  readonly name: string;
  readonly pods: number;
}

/** The storage drivers of each node, and the claims in use there. */
export class DriverTable {
  /** By driver, then by the name of the node. */
  readonly #limits = new Map<string, Map<string, number>>();
  /** By slot, then by namespace and name. */
  readonly #used = new Map<number, Map<string, ClaimUse>>();

  setNode(nodeName: string, drivers: readonly NodeDriver[]): void {
    for (const [driver, nodes] of this.#limits) {
      nodes.delete(nodeName);
      if (nodes.size === 0) this.#limits.delete(driver);
    }
    for (const { name, volumesMax = Number.POSITIVE_INFINITY } of drivers)
      this.#limits.set(name, (this.#limits.get(name) ?? new Map<string, number>()).set(nodeName, volumesMax));
  }

  /** How many of its volumes each node that has the driver can take, by name; undefined when no node has it. */
  limitsOf(driver: string): ReadonlyMap<string, number> | undefined {
    return this.#limits.get(driver);
  }

  usedOn(slot: number): Iterable<ClaimUse> {
    return this.#used.get(slot)?.values() ?? [];
  }

  /** A pod with these claims comes to the node, or leaves it. */
  count(slot: number, namespace: string, claims: readonly string[], difference: 1 | -1): void {
    const used = this.#used.get(slot) ?? new Map<string, ClaimUse>();
    for (const name of claims) {
      const key = `${namespace}/${name}`;
      const pods = (used.get(key)?.pods ?? 0) + difference;
      if (pods > 0) used.set(key, { namespace, name, pods });
      else used.delete(key);
    }
    if (used.size > 0) this.#used.set(slot, used);
    else this.#used.delete(slot);
  }
}
