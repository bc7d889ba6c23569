import type { Configuration } from './configuration.ts';
import { beforeLog, type LogIndex } from './log-index.ts';
import { noTerm, type Term } from './term.ts';

/**
 * Where the log begins: everything up to and including `index` is held by the state machine's durable state, the entries
 * themselves may be gone. Index 0 for a log that was never compacted. Stored with the log, in the same atomic write that makes
 * it valid (rules 47, 49, 53).
 */
export interface LogBase {
  readonly index: LogIndex;
  readonly term: Term;
  /** The configuration in effect at `index`. */
  readonly configuration: Configuration;
  /** Index of that configuration's entry; 0 for the cluster's initial configuration. */
  readonly configurationIndex: LogIndex;
  readonly featureLevel: number;
}

/**
 * A snapshot of the state machine at `base.index`. The bytes stay in the driver and are sent in chunks. The driver's
 * checksum over them also covers this base (rule 47).
 */
export interface SnapshotMeta {
  /**
   * A random ID below 2^53, chosen by the driver that opened the snapshot. Two snapshots of the same index may differ
   * in their bytes, so a partial transfer can resume only with the same ID.
   */
  readonly snapshotId: number;
  readonly base: LogBase;
}

/**
 * The base of a log that was never compacted: with the initial configuration when bootstrapping, the empty one when
 * joining.
 */
export function foundingBase(configuration: Configuration, featureLevel = 1): LogBase {
  return { index: beforeLog, term: noTerm, configuration, configurationIndex: beforeLog, featureLevel };
}
