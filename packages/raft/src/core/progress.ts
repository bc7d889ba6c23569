import type { LogIndex } from '../types/log-index.ts';
import { beforeLog, indexAfter } from '../types/log-index.ts';
import type { MemberId } from '../types/member-id.ts';
import { InflightWindow } from './inflight-window.ts';

/**
 * How the leader replicates to one peer.
 * - `probe`: it does not know where the logs diverge, and sends one append per response.
 * - `replicate`: it pipelines appends, limited by the in-flight window.
 * - `snapshot`: the entries that the peer needs are compacted. No appends are sent until it has installed a snapshot.
 */
export type Flow =
  | { readonly kind: 'probe'; paused: boolean }
  | { readonly kind: 'replicate'; readonly window: InflightWindow }
  | SnapshotFlow;

export interface SnapshotFlow {
  readonly kind: 'snapshot';
  /**
   * `queued`: waits for other transfers; `opening`: waits for the driver; `offered` and `sending`: waits for the peer
   * or the next chunk.
   */
  phase: 'queued' | 'opening' | 'offered' | 'sending';
  snapshotId: number;
  index: LogIndex;
  /** Offset of the chunk in flight, or of the next one. */
  offset: number;
  /** Waiting for the budget of the next tick. */
  starved: boolean;
  /** Ticks since the last progress. */
  idleTicks: number;
}

/** What a leader knows of one other member. Invariant: match < next. */
export interface Progress {
  readonly id: MemberId;
  /**
   * Highest index that the peer's current incarnation acknowledged. It never decreases within an incarnation (rule 22).
   */
  match: LogIndex;
  /** First index not yet sent. */
  next: LogIndex;
  flow: Flow;
  /** Incarnation of the peer's last message; 0 before the first. */
  incarnation: number;
  /** Highest index that its earlier incarnations acknowledged in this term. It must still have that entry (rule 23). */
  promised: LogIndex;
  /** It has lost acknowledged entries. Every heartbeat reports this until the peer responds as quarantined. */
  lostPromise: boolean;
  /** It does not count towards a quorum. */
  quarantined: boolean;
  diskLow: boolean;
  /** Undefined until its current incarnation has responded to a heartbeat. */
  supportedFeatureLevel: number | undefined;
  /** Latest heartbeat round that it acknowledged. */
  ackedRound: number;
  /** Ticks since its last response to this leader. */
  contactTicks: number;
  /** The transport lost the connection, and no message has arrived since. Only a hint: safety does not depend on it. */
  lost: boolean;
  /** It has responded since the last quorum check. */
  recentActive: boolean;
  /** The commit index that was last sent to it. */
  sentCommit: LogIndex;
  /** A client of the peer waits for this index to commit, because of a forwarded proposal or a read. */
  awaited: LogIndex;
  /** The driver reports a very short round-trip time. */
  near: boolean;
  /** Snapshots that were outdated before they arrived, since the peer was last caught up; at most four. */
  outdatedSnapshots: number;
  /** A disk read of entries for this peer is in flight. */
  reading: boolean;
  /**
   * Its match index at the last heartbeat response. No progress since then suggests that the pipeline's tail was lost.
   */
  matchAtHeartbeat: LogIndex;
  /** Consecutive heartbeat rounds in which it was nearly up to date (rule 41). */
  caughtUpRounds: number;
}

export function newProgress(id: MemberId, incarnation: number, next: LogIndex): Progress {
  return {
    id,
    match: beforeLog,
    next,
    flow: { kind: 'probe', paused: false },
    incarnation,
    promised: beforeLog,
    lostPromise: false,
    quarantined: false,
    diskLow: false,
    supportedFeatureLevel: undefined,
    ackedRound: 0,
    contactTicks: 0,
    lost: false,
    recentActive: false,
    sentCommit: beforeLog,
    awaited: beforeLog,
    near: false,
    outdatedSnapshots: 0,
    reading: false,
    matchAtHeartbeat: beforeLog,
    caughtUpRounds: 0,
  };
}

export function becomeProbe(progress: Progress): void {
  progress.flow = { kind: 'probe', paused: false };
  progress.next = indexAfter(progress.match);
}

export function becomeReplicate(progress: Progress, maxAppends: number, maxBytes: number): void {
  progress.flow = { kind: 'replicate', window: new InflightWindow(maxAppends, maxBytes) };
  progress.next = indexAfter(progress.match);
}
