import type { ChangeRejection } from '../membership/membership-change.ts';
import type { Configuration } from '../types/configuration.ts';
import type { Entry, ProposalId } from '../types/entry.ts';
import type { HardState } from '../types/hard-state.ts';
import type { LogIndex } from '../types/log-index.ts';
import type { MemberId } from '../types/member-id.ts';
import type { LogBase, SnapshotMeta } from '../types/snapshot.ts';
import type { Term } from '../types/term.ts';
import type { EntryReader } from './event.ts';
import type { Message, ProposalRejection } from './message.ts';
import type { Notice } from './notice.ts';

/**
 * One atomic, synced write to the log and hard state. Writes are executed strictly in order of `seq` (1, 2, 3 …), and
 * consecutive ones may be merged into one synced batch. Within a write the order is: `install`, `base`, `truncateFrom`,
 * `entries`, `hardState`. The driver reports `persisted` when it is durable, and exits the process if it fails (rule
 * 54).
 */
export interface Persist {
  readonly kind: 'persist';
  readonly seq: number;
  readonly hardState: HardState | undefined;
  /** Entries from this index on are deleted. Never at or below the commit index. */
  readonly truncateFrom: LogIndex | undefined;
  /** Consecutive; the first follows what is left of the log. */
  readonly entries: readonly Entry[];
  /** The log now starts after `base.index`. Entries up to there may be deleted later, in slices. */
  readonly base: LogBase | undefined;
  /**
   * Atomically replace the state machine's state with this staged snapshot, and the **whole** log with its base (rule
   * 49). Earlier applies that have not finished are dropped.
   */
  readonly install: SnapshotMeta | undefined;
}

/**
 * A message to send once all writes up to `afterSeq` are durable (0: immediately). A held message is lost if the
 * process dies. The network may lose, duplicate, delay and reorder messages, and the driver drops rather than queues.
 * If `mayWait` is set, no client waits for the message: the driver may delay it by a few milliseconds, and drop it if a
 * later append to the same peer carries the same information.
 */
export interface Send {
  readonly kind: 'send';
  readonly message: Message;
  readonly afterSeq: number;
  readonly mayWait: boolean;
}

/** Committed and locally durable entries for the state machine, in order, once per incarnation. Response: `applied`. */
export interface Apply {
  readonly kind: 'apply';
  readonly entries: readonly Entry[];
}

/**
 * An action for the driver. A step returns at most one `persist`, then the sends, then all other effects. They may be
 * executed concurrently, subject to the rules for `persist`, `send` and `apply` above.
 */
export type Effect =
  | Persist
  | Send
  | Apply
  /**
   * Read entries `from` to `to` from disk: at most `maxBytes` of frames, but at least one entry. Each reader has at
   * most one read in flight. Response: `entries-read`.
   */
  | {
      readonly kind: 'read-entries';
      readonly reader: EntryReader;
      readonly from: LogIndex;
      readonly to: LogIndex;
      readonly maxBytes: number;
    }
  /** Make the state durable up to `index` or further. Response: `checkpointed`. One at a time. */
  | { readonly kind: 'checkpoint'; readonly index: LogIndex }
  /**
   * Open a snapshot of the current state for this peer, at `atLeast` or later. Response: `snapshot-opened` or
   * `snapshot-unavailable`.
   */
  | { readonly kind: 'open-snapshot'; readonly to: MemberId; readonly atLeast: LogIndex }
  /** Read bytes of an opened snapshot. Response: `chunk-loaded`. */
  | {
      readonly kind: 'load-chunk';
      readonly to: MemberId;
      readonly snapshotId: number;
      readonly offset: number;
      readonly maxBytes: number;
    }
  /** The transfer to this peer has completed or failed. */
  | { readonly kind: 'close-snapshot'; readonly to: MemberId; readonly snapshotId: number }
  /**
   * Store a chunk of an incoming snapshot; offset 0 discards earlier chunks. Response: `chunk-stored`. The driver also
   * stores `snapshot`, so that the transfer can resume after a restart (`StoredState.partialSnapshot`).
   */
  | {
      readonly kind: 'store-chunk';
      readonly snapshot: SnapshotMeta;
      readonly offset: number;
      readonly data: Uint8Array;
      readonly checksum: number;
      readonly last: boolean;
    }
  /**
   * Verify the complete snapshot and make it durable in a staging location. Response: `snapshot-staged` or
   * `snapshot-damaged`.
   */
  | { readonly kind: 'stage-snapshot'; readonly snapshot: SnapshotMeta }
  /** The staged or partial snapshot is no longer needed. */
  | { readonly kind: 'discard-snapshot'; readonly snapshotId: number }
  /** Serve these reads from one snapshot of the state, once it has applied `index` (rule 34). */
  | { readonly kind: 'read-ready'; readonly ids: readonly number[]; readonly index: LogIndex }
  /** Nothing was read, so a retry is safe (rule 35). */
  | { readonly kind: 'read-failed'; readonly ids: readonly number[]; readonly reason: ReadFailure }
  /**
   * The proposals were not appended; see `ProposalRejection`. `certain` if they never left this member. A forwarded
   * proposal may have been duplicated and appended once, which only a retry with the same ID reveals.
   */
  | {
      readonly kind: 'proposals-rejected';
      readonly certain: boolean;
      readonly ids: readonly ProposalId[];
      readonly reason: ProposalRejection;
      readonly leader: MemberId | undefined;
    }
  /** The change is appended at `index` and in effect, but not yet committed; or it was rejected. */
  | { readonly kind: 'membership-appended'; readonly id: number; readonly index: LogIndex }
  | { readonly kind: 'membership-rejected'; readonly id: number; readonly rejection: ChangeRejection }
  /** A leadership transfer has ended, whether it was requested or started by the leader itself. */
  | {
      readonly kind: 'transfer-ended';
      readonly to: MemberId;
      readonly outcome: TransferOutcome;
      readonly message: string;
    }
  /** Emitted whenever the role, the term or the known leader changes. */
  | {
      readonly kind: 'role-changed';
      readonly role: RoleKind;
      readonly term: Term;
      readonly leader: MemberId | undefined;
    }
  /**
   * The active configuration or its commit status has changed: connect to its members. It may be reverted until
   * `committed`.
   */
  | {
      readonly kind: 'configuration-changed';
      readonly configuration: Configuration;
      readonly index: LogIndex;
      readonly committed: boolean;
    }
  /** For logs, metrics and probes. Nothing depends on it. */
  | { readonly kind: 'notice'; readonly notice: Notice };

export type EffectKind = Effect['kind'];

/**
 * - `handed-over`: a newer term began, usually the target's.
 * - `timed-out`: the target did not take over within an election timeout; proposals are accepted again.
 * - `aborted`: the target is no longer a voter, or this member stepped down for another reason.
 * - `refused`: the transfer was not started.
 */
export type TransferOutcome = 'handed-over' | 'timed-out' | 'aborted' | 'refused';

export type RoleKind = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/**
 * - `no-leader`: no leader is known, or it did not respond within an election timeout.
 * - `leader-changed`: the leadership term in which the read was requested has ended.
 * - `busy`: more than `maxPendingReads` are waiting.
 */
export type ReadFailure = 'no-leader' | 'leader-changed' | 'busy';
