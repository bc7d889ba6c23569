import type { CoreMetrics } from '../link/core-messages.ts';
import type { ScrubReport } from './scrubber.ts';

/** Store metrics, which the server exports. */
export interface EmbeddedMetrics {
  readonly revision: number;
  readonly compactRevision: number;
  readonly keys: number;
  /** Size of the retained history on disk. */
  readonly historyBytes: number;
  readonly appliedIndex: number;
  /** Bytes applied in memory but not yet written to disk. */
  readonly backlogBytes: number;
  readonly watchers: number;
  readonly sessions: number;
  readonly pendingWrites: number;
  readonly pendingReads: number;
  readonly scrub: ScrubReport;
  /** Metrics of the consensus thread, at most about a second old. Undefined right after startup. */
  readonly core: CoreMetrics | undefined;
}
