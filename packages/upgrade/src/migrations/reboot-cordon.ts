/** The fields of a reboot by which leaders of e44af5d and of later releases continue each other's work. */
export interface RebootCordon {
  /** The node was cordoned before, so a leader of e44af5d leaves it cordoned. */
  readonly wasCordoned?: boolean;
  /** Absent if a leader of e44af5d began the reboot, and cordoned the node without a NodeMaintenance. */
  readonly hasMaintenance?: boolean;
}

/** A leader of e44af5d has cordoned the node directly, which looks like the cordon of a user. */
export function hasOwnCordon({ hasMaintenance, wasCordoned }: RebootCordon): boolean {
  return hasMaintenance !== true && wasCordoned !== true;
}

export function cordonAtStart(node: { readonly isCordoned?: boolean }): RebootCordon {
  return { wasCordoned: node.isCordoned === true, hasMaintenance: true };
}
