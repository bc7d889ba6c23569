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

export type SectionEntries<Entry> = ReadonlyMap<string, Entry>;

/** A larger report is dropped by the server, with a warning in its log. */
export const sectionReportBytesMax: number = 512 * 1024;
