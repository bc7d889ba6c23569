import type { CrashImage } from './sim-disk.ts';

/** The target of a fault: a position among the current members, the current leader, or the first follower. */
export type Target = number | 'leader' | 'follower';

/** Messages that depend on durable state, after which a member may be made to crash. */
export type DurableMessageKind = 'vote-request' | 'vote-response' | 'append-accepted' | 'snapshot-progress';

export type Fault =
  | {
      readonly kind: 'crash';
      readonly atMs: number;
      readonly target: Target;
      readonly image: CrashImage;
      readonly downMs: number;
    }
  /** Crashes right after the next message of this kind was sent. */
  | {
      readonly kind: 'crash-after-promise';
      readonly atMs: number;
      readonly target: Target;
      readonly promise: DurableMessageKind;
      readonly image: CrashImage;
      readonly downMs: number;
    }
  | { readonly kind: 'crash-all'; readonly atMs: number; readonly image: CrashImage; readonly downMs: number }
  | {
      readonly kind: 'partition';
      readonly atMs: number;
      readonly shape: PartitionShape;
      /** Seed for assigning members to the sides of the partition. */
      readonly roll: number;
      readonly forMs: number;
    }
  | {
      readonly kind: 'pause';
      readonly atMs: number;
      readonly target: Target;
      readonly forMs: number;
      readonly clockRuns: boolean;
      /** Messages to it are lost during the pause and for a second afterwards. */
      readonly deaf: boolean;
    }
  /**
   * The leader is partitioned and all connections to it are reset, so the others elect a new one while it still acts as
   * leader.
   */
  | {
      readonly kind: 'usurp';
      readonly atMs: number;
      readonly forMs: number;
      /** Entries that it appends meanwhile, which conflict with what the others commit. */
      readonly orphans: number;
    }
  | { readonly kind: 'disk-stall'; readonly atMs: number; readonly target: Target; readonly forMs: number }
  /** The next write fails, and the process must exit (rule 54). */
  | { readonly kind: 'write-error'; readonly atMs: number; readonly target: Target; readonly downMs: number }
  | { readonly kind: 'disk-low'; readonly atMs: number; readonly target: Target; readonly forMs: number }
  /**
   * Stops a member, corrupts a record of its log and restarts it. With `decapitate`, the leader crashes at that time.
   */
  | {
      readonly kind: 'rot';
      readonly atMs: number;
      readonly target: Target;
      readonly downMs: number;
      readonly decapitate: boolean;
    }
  /** A follower loses its newest acknowledged entries, which only the leader can detect. */
  | {
      readonly kind: 'lose-tail';
      readonly atMs: number;
      readonly target: Target;
      readonly entries: number;
      readonly downMs: number;
    }
  /** The directory is wiped and the process restarts under its old ID. It must be rejected (rule 44). */
  | {
      readonly kind: 'wipe';
      readonly atMs: number;
      readonly target: Target;
      readonly downMs: number;
      readonly decapitate: boolean;
    }
  | { readonly kind: 'transfer'; readonly atMs: number; readonly to: number }
  | { readonly kind: 'add'; readonly atMs: number }
  | { readonly kind: 'promote'; readonly atMs: number }
  | { readonly kind: 'demote'; readonly atMs: number; readonly target: Target }
  | { readonly kind: 'remove'; readonly atMs: number; readonly target: Target }
  /** Two changes at once: a joint configuration. */
  | { readonly kind: 'replace'; readonly atMs: number; readonly target: Target }
  /** Restarts with a version of this feature level, which may also be a downgrade. */
  | { readonly kind: 'upgrade'; readonly atMs: number; readonly target: Target; readonly featureLevel: number }
  | { readonly kind: 'wall-jump'; readonly atMs: number; readonly target: Target; readonly byMs: number };

export type FaultKind = Fault['kind'];

/**
 * - `swizzle`: members lose their links one by one, and get them back in another order.
 * - `halves`: two groups.
 * - `one-way`: one member cannot receive, or cannot send.
 * - `isolate`: one member alone.
 * - `bridge`: two groups that both see one member.
 * - `random`: each direction of each link is cut independently.
 */
export type PartitionShape = 'halves' | 'one-way' | 'isolate' | 'bridge' | 'random' | 'swizzle';
