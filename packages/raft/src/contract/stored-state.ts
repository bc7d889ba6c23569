import type { LogSummary } from '../log/log-summary.ts';
import type { HardState } from '../types/hard-state.ts';
import type { LogIndex } from '../types/log-index.ts';
import type { LogBase, SnapshotMeta } from '../types/snapshot.ts';

/**
 * The content of a data directory, after the driver has verified it (rule 56).
 *
 * If the valid part of the log ends before the applied index, the log is lost. `base` is then the one stored with the
 * state (see `baseAfter`), the log is empty, and `promiseLost` is set.
 */
export interface StoredState {
  readonly hardState: HardState;
  readonly base: LogBase;
  /** Summary of the entries after `base`, built by `LogSummarizer` while the log is verified. */
  readonly log: LogSummary;
  /** Last index the state machine has durably applied; at least `base.index`, at most the end of the log. */
  readonly applied: LogIndex;
  /** A snapshot that was being received. */
  readonly partialSnapshot: { readonly snapshot: SnapshotMeta; readonly nextOffset: number } | undefined;
  /**
   * Data that may have been acknowledged is missing or corrupt, so the member starts in quarantine. The driver has
   * written `quarantined(hardState)` before discarding anything. If the hard state itself is unreliable, the driver
   * first raises its term to the highest one in the directory.
   */
  readonly promiseLost: boolean;
}
