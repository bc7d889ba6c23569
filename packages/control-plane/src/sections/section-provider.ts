import type { Section, SectionEntries } from '@berth/api';
import type { ObjectCache, ObjectChange } from '@berth/registry';
import type { World } from '@berth/world';
import type { NodeReports } from './node-reports.ts';

/** Computes one section for the nodes whose agents are connected to this server. */
export interface SectionProvider<Entry = unknown> extends Partial<Disposable> {
  readonly section: Section<Entry, unknown>;
  /** Only with this does `concerns` get the changes of pods. See `ChangeFilter` for `whileAny`. */
  readonly followsPods?: { readonly whileAny?: readonly string[] };
  /** Whether the change can affect the entries. Called for most changes in the cluster, so it must be cheap. */
  concerns(change: ObjectChange): boolean;
  /** While it is false, the nodes keep what they have. The provider then calls `invalidate` when it is ready. */
  isReady?(): boolean;
  /** Such a change reaches the nodes before any later pod does. Other changes are collected for a moment. */
  isUrgent?(change: ObjectChange): boolean;
  /**
   * Reads the cache and returns each node's entries. An entry must not be modified afterwards. Nodes that get the same
   * entry or map should get the same object, because it is then serialized and compared only once.
   */
  build(): (nodeName: string) => SectionEntries<Entry>;
  /** The revision of the last `build` that changed an entry, if all nodes must get the same version for equal entries. */
  readonly version?: number;
  /** The section directs traffic to pods, so a terminating pod waits until all nodes have applied it. */
  readonly directsTraffic?: boolean;
}

export interface SectionContext {
  readonly cache: ObjectCache;
  readonly world: World;
  readonly reports: NodeReports;
  /** Rebuilds the section, after a change of an input that is not in the cache. */
  invalidate(): void;
  /** Serializes entries ahead of a `build` that shares most of them. */
  prepare?(entries: SectionEntries<unknown>): void;
}

export type OpenSectionProvider = (context: SectionContext) => SectionProvider;
