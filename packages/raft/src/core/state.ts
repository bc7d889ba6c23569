import type { RoleKind } from '../contract/effect.ts';
import type { RaftOptions } from '../contract/options.ts';
import type { StoredState } from '../contract/stored-state.ts';
import { levelTooHigh } from '../log/feature-level.ts';
import { PersistQueue } from '../log/persist-queue.ts';
import { RaftLog } from '../log/raft-log.ts';
import type { HardState } from '../types/hard-state.ts';
import { beforeLog, type LogIndex } from '../types/log-index.ts';
import type { MemberId } from '../types/member-id.ts';
import type { SnapshotMeta } from '../types/snapshot.ts';
import type { Term } from '../types/term.ts';
import { resetElectionTimer } from './election-timeout.ts';
import { newOutbox, type Outbox } from './outbox.ts';
import type { Role } from './role.ts';

/**
 * The state of one member. Only `step` modifies it, in place; read it with `inspect`. The same options, stored state
 * and events always produce the same effects.
 */
export interface RaftState {
  readonly options: RaftOptions;
  readonly log: RaftLog;
  readonly disk: PersistQueue;
  /** The effects of the current step. */
  readonly outbox: Outbox;
  /** The latest known incarnation of each peer. */
  readonly incarnations: Map<MemberId, number>;
  /** Reads that were forwarded to the leader. */
  readonly forwardedReads: ForwardedReads;
  readonly applying: Applying;
  hardState: HardState;
  /** The write that makes the current hard state durable. */
  hardStateSeq: number;
  role: Role;
  /** State of the generator of election timeouts. */
  random: number;
  /** Ticks since the election timer was reset; a stall counts as one. */
  electionElapsed: number;
  electionTimeout: number;
  /** Ticks since the last message from a leader, including stalls. */
  leaderContactTicks: number;
  /** The index up to which this process knows its log to match that of the leader of `term`. */
  matched: { readonly term: Term; readonly index: LogIndex };
  /** Why the member has stopped applying entries. */
  halted: string | undefined;
  removed: boolean;
  diskLow: boolean;
  diskHung: boolean;
  receiving: Receiving | undefined;
  /** Latest configuration entry whose commitment was reported. */
  reportedCommitted: LogIndex;
  /** The role that was last reported to the driver. */
  announced: { readonly role: RoleKind; readonly term: Term; readonly leader: MemberId | undefined };
}

/** An incoming snapshot. */
export interface Receiving {
  readonly snapshot: SnapshotMeta;
  readonly from: MemberId | undefined;
  nextOffset: number;
  phase: 'receiving' | 'storing' | 'staging';
  /** The chunk being stored. */
  storing: { readonly end: number; readonly last: boolean } | undefined;
}

/** Reads of this member's clients that wait for the leader's response. */
export interface ForwardedReads {
  /** Reads that arrived after the in-flight request was sent. */
  waiting: number[];
  inFlight: { readonly token: number; readonly ids: readonly number[]; ticks: number } | undefined;
  nextToken: number;
}

/** Entries that the state machine is applying. */
export interface Applying {
  /** Slices that were delivered but not yet reported as applied, oldest first. */
  readonly slices: { readonly lastIndex: LogIndex; readonly bytes: number; readonly entries: number }[];
  entries: number;
  bytes: number;
  /** A disk read of entries to apply is in flight. */
  reading: boolean;
  /** Since the last checkpoint. */
  bytesSinceCheckpoint: number;
  checkpointIndex: LogIndex;
  checkpointPending: boolean;
  /** Requested checkpoints, oldest first. Those older than `trailingBytes` requires are dropped. */
  readonly marks: CheckpointMark[];
}

export interface CheckpointMark {
  readonly index: LogIndex;
  /** Size of the entries since the previous checkpoint. */
  readonly bytes: number;
}

/** Creates a member, which starts as a follower without a leader. */
export function createRaft(options: RaftOptions, stored: StoredState): RaftState {
  checkStored(stored);
  const log = new RaftLog(stored.base, stored.log, stored.applied);
  const quarantinedUpTo = stored.promiseLost ? stored.hardState.term : stored.hardState.quarantinedUpTo;
  const outbox = newOutbox();
  outbox.hardStateChanged = stored.promiseLost;
  const partial = stored.partialSnapshot;
  const state: RaftState = {
    options,
    log,
    disk: new PersistQueue(stored.log.lastIndex),
    outbox,
    incarnations: new Map(),
    forwardedReads: { waiting: [], inFlight: undefined, nextToken: 1 },
    applying: newApplying(stored.base.index),
    hardState: { ...stored.hardState, quarantinedUpTo },
    hardStateSeq: 0,
    role: { kind: 'follower', leader: undefined },
    random: options.seed >>> 0,
    electionElapsed: 0,
    electionTimeout: 0,
    leaderContactTicks: options.electionTicks,
    matched: { term: stored.hardState.term, index: beforeLog },
    halted: undefined,
    removed: false,
    diskLow: false,
    diskHung: false,
    receiving:
      partial === undefined
        ? undefined
        : {
            snapshot: partial.snapshot,
            from: undefined,
            nextOffset: partial.nextOffset,
            phase: 'receiving',
            storing: undefined,
          },
    reportedCommitted: log.committedConfiguration.index,
    announced: { role: 'follower', term: stored.hardState.term, leader: undefined },
  };
  haltAtHigherLevel(state);
  if (stored.promiseLost) {
    outbox.rest.push({ kind: 'notice', notice: { kind: 'quarantine-entered', upTo: stored.hardState.term } });
  }
  resetElectionTimer(state);
  return state;
}

function newApplying(checkpointIndex: LogIndex): Applying {
  return {
    slices: [],
    entries: 0,
    bytes: 0,
    reading: false,
    bytesSinceCheckpoint: 0,
    checkpointIndex,
    checkpointPending: false,
    marks: [],
  };
}

/** Halts an older version that was started on the data of a newer one (rule 70). */
function haltAtHigherLevel(state: RaftState): void {
  const { index, featureLevel } = state.log.baseAt(state.log.appliedIndex);
  const reason = levelTooHigh(`the state here is of feature level ${featureLevel}`, featureLevel, state.options);
  if (reason === undefined) return;
  state.halted = reason;
  state.outbox.rest.push({ kind: 'notice', notice: { kind: 'halted', index, reason } });
}

/** Throws on stored state that the driver should have quarantined or repaired (rule 56). */
function checkStored(stored: StoredState): void {
  const { base, log, applied, hardState } = stored;
  if (applied < base.index) throw new RangeError(`applied index ${applied} lies before the log's base ${base.index}`);
  if (applied > log.lastIndex)
    throw new RangeError(`applied index ${applied} lies beyond the log's end ${log.lastIndex}`);
  const lastTerm = log.termRuns.at(-1)?.term ?? base.term;
  if (lastTerm > hardState.term)
    throw new RangeError(`the log ends in term ${lastTerm}, the hard state is of ${hardState.term}`);
}
