import { PersistentMap } from './persistent-map.ts';

/**
 * A named part of a node's desired state that servers compute from the cluster's objects, such as its policies or
 * routes. It is a map of JSON entries and travels as differences. In the other direction, an agent may send one JSON
 * report for it, which servers keep only in memory.
 */
export interface Section<Entry, Report = never> {
  /** Part of the protocol. An incompatible change of the entries needs a new name. */
  readonly name: string;
  /** Never set. It only carries the types. */
  readonly types?: { readonly entry: Entry; readonly report: Report };
}

/** Their order has no meaning. */
export type SectionEntries<Entry> = ReadonlyMap<string, Entry>;

export interface SectionContent {
  /** The store revision that the entries were built from. */
  readonly version: number;
  readonly entries: SectionEntries<unknown>;
}

/** The keys whose entries are not identical. Persistent maps are compared without reading what they share. */
export function changedEntryKeys(before: SectionEntries<unknown>, after: SectionEntries<unknown>): string[] {
  if (before instanceof PersistentMap && after instanceof PersistentMap) return after.changedKeys(before);
  return [...new Set([...after.keys(), ...before.keys()])].filter((key) => before.get(key) !== after.get(key));
}

/** A larger report is dropped by the server, with a warning in its log. */
export const sectionReportBytesMax: number = 512 * 1024;

/**
 * The longest wait until all nodes and proxies have dropped a terminating pod. A change takes up to two ticks to reach
 * the pod's node and one more to reach all others, and each step of the heartbeat factor adds 300 ms to a tick.
 */
export function barrierTimeoutMs(heartbeatFactor: number): number {
  return 5_000 + (heartbeatFactor - 1) * 900;
}
