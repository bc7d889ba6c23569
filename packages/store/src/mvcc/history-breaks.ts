import type { RevisionGap } from '../store.ts';

/** The places where the history is not one run of consecutive revisions with ascending times. */
export interface HistoryBreaks {
  /** Ascending. */
  readonly gaps: readonly RevisionGap[];
  /** Ascending revisions whose time is earlier than that of the revision before; see `clockResetCause`. */
  readonly clockResets: readonly number[];
}

export const noBreaks: HistoryBreaks = { gaps: [], clockResets: [] };

/**
 * A transaction with this cause sets the time of the history to its own, even an earlier one. Every other transaction can only move that time forward, so
 * one write by a clock that was far ahead would otherwise date all later writes.
 */
export const clockResetCause = 'server:clock-reset';

/** Older resets are dropped. A search by time may then miss revisions from before them. */
export const clockResetsMax = 16;

export function gapAt(gaps: readonly RevisionGap[], revision: number): RevisionGap | undefined {
  return gaps.find(({ from, to }) => from <= revision && revision <= to);
}

/** `revision` itself, or the first one after the gap that it lies in. */
export function revisionFrom(gaps: readonly RevisionGap[], revision: number): number {
  return (gapAt(gaps, revision)?.to ?? revision - 1) + 1;
}
