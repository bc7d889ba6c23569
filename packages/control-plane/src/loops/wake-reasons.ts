import type { ObjectChange, Trigger } from '@berth/registry';

/** The reason why a key is reconciled. */
export interface WokenBy {
  /** The reason with the highest weight is reported. Among equal weights, the latest is. */
  readonly weight: 0 | 1 | 2;
  /** Absent for the initial reconciliation at startup. */
  readonly trigger?: Trigger;
}

const timer: WokenBy = { weight: 0, trigger: { kind: 'timer' } };

/** Creations, deletions and spec changes outweigh status changes, because they cause most plans. */
export function wokenByChange({
  after,
  before,
  revision,
}: Pick<ObjectChange, 'before' | 'after'> & { readonly revision?: number }): WokenBy {
  if (revision === undefined) return { weight: 0 };
  const isSignificant =
    before === undefined ||
    after === undefined ||
    before.metadata.generation !== after.metadata.generation ||
    before.metadata.deletionTimestamp !== after.metadata.deletionTimestamp;
  return { weight: isSignificant ? 2 : 1, trigger: { kind: 'change', revision } };
}

/** Tracks why each queued key was enqueued, so that its writes can record their cause. */
export class WakeReasons {
  readonly #reasons = new Map<string, WokenBy>();
  /** For keys that wait for a timer: the reason for their previous reconciliation. */
  readonly #deferred = new Map<string, WokenBy>();

  note(key: string, reason: WokenBy): void {
    const known = this.#reasons.get(key);
    if (known === undefined || known.weight <= reason.weight) this.#reasons.set(key, reason);
  }

  /** Records the reason for a reconciliation that scheduled a delayed requeue. */
  defer(key: string, reason: WokenBy): void {
    this.#deferred.set(key, reason);
  }

  /** A key without a recorded reason is being reconciled because its timer fired. */
  take(key: string): WokenBy {
    const reason = this.#reasons.get(key) ?? waitedSince(this.#deferred.get(key));
    this.#reasons.delete(key);
    this.#deferred.delete(key);
    return reason;
  }
}

function waitedSince(reason: WokenBy | undefined): WokenBy {
  const trigger = reason?.trigger;
  if (trigger?.kind === 'change') return { weight: 0, trigger: { kind: 'timer', since: trigger.revision } };
  return trigger === undefined ? timer : { weight: 0, trigger };
}
