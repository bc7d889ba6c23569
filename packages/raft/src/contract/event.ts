import type { MembershipChange } from '../membership/membership-change.ts';
import type { Entry, Proposal } from '../types/entry.ts';
import type { LogIndex } from '../types/log-index.ts';
import type { MemberId } from '../types/member-id.ts';
import type { Message } from './message.ts';

/** The consumer of entries that are read from disk: a lagging peer, or the state machine. */
export type EntryReader = MemberId | 'apply';

/** The inputs of a member. Each event is processed completely before the next one. */
export type Event =
  /**
   * Time has passed. `elapsedTicks` is normally 1 and larger after a stall, measured on a clock that includes
   * suspension. After a gap of more than `stallTicks`, the driver first delivers queued messages (two turns of its
   * event loop) and then **one** tick event. Election timers count it as one tick; everything that expires counts all
   * ticks.
   */
  | { readonly kind: 'tick'; readonly elapsedTicks: number }
  /** A decoded message from a peer that passed the handshake. It may be late, duplicated or out of order. */
  | { readonly kind: 'message'; readonly message: Message }
  /** The persist effects up to and including `seq` are durable. */
  | { readonly kind: 'persisted'; readonly seq: number }
  /** The state machine has applied everything up to `index`. */
  | { readonly kind: 'applied'; readonly index: LogIndex }
  /** Response to `checkpoint`: the state is durable at least up to `index`, so the log may be compacted up to there. */
  | { readonly kind: 'checkpointed'; readonly index: LogIndex }
  /** Response to `read-entries`: at least one entry, consecutive from the requested index. */
  | { readonly kind: 'entries-read'; readonly reader: EntryReader; readonly entries: readonly Entry[] }
  /** Response to `open-snapshot`: the driver holds a snapshot of the state at `index` until `close-snapshot`. */
  | {
      readonly kind: 'snapshot-opened';
      readonly to: MemberId;
      readonly snapshotId: number;
      readonly index: LogIndex;
    }
  /** Response to `open-snapshot`: none is available now. The core retries after an election timeout. */
  | { readonly kind: 'snapshot-unavailable'; readonly to: MemberId }
  /** Response to `load-chunk`. */
  | {
      readonly kind: 'chunk-loaded';
      readonly to: MemberId;
      readonly snapshotId: number;
      readonly offset: number;
      readonly data: Uint8Array;
      readonly checksum: number;
      readonly last: boolean;
    }
  /**
   * Response to `store-chunk`: the transfer can resume from `nextOffset`, which is unchanged after a checksum mismatch.
   */
  | { readonly kind: 'chunk-stored'; readonly snapshotId: number; readonly nextOffset: number }
  /** Response to `stage-snapshot`: it is complete, verified and durable in a staging location. */
  | { readonly kind: 'snapshot-staged'; readonly snapshotId: number }
  /** Response to `stage-snapshot`: verification failed, and the partial snapshot was deleted. */
  | { readonly kind: 'snapshot-damaged'; readonly snapshotId: number }
  /** Append these proposals, or forward them to the leader. Proposals that arrived together should be batched. */
  | { readonly kind: 'propose'; readonly proposals: readonly Proposal[] }
  /** A linearizable read. The caller chooses `id`, which only routes the response and need not be unique. */
  | { readonly kind: 'read'; readonly id: number }
  /** Change the membership; only on the leader. Several changes in one event happen together (a joint change). */
  | { readonly kind: 'change-membership'; readonly id: number; readonly changes: readonly MembershipChange[] }
  /** Transfer leadership; only on the leader. */
  | { readonly kind: 'transfer'; readonly to: MemberId }
  /** The connection to the peer was refused or reset. This is only a hint. */
  | { readonly kind: 'peer-down'; readonly peer: MemberId }
  /**
   * Whether the peer's round-trip time is so short that waiting for a response, to send larger batches, pays off. This
   * is a hint that the driver sends periodically. Peers count as far by default.
   */
  | { readonly kind: 'peer-near'; readonly peer: MemberId; readonly near: boolean }
  /** Free space went below, or came back above, the reserve (rule 55). */
  | { readonly kind: 'disk-space'; readonly low: boolean };

export type EventKind = Event['kind'];
