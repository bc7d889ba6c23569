import type { Revision, StoreEvent } from '@berth/store';
import type { StoredBytes, StoredObject } from '../contract/stored-object.ts';
import { atRevision, decodeStored } from '../contract/stored-object.ts';

type ChangeType = 'ADDED' | 'MODIFIED' | 'DELETED';

/** The watch event that one store change produces for a watcher with a selector. */
export interface Transition {
  readonly type: ChangeType;
  /**
   * The object to send. If it was deleted or no longer matches, this is its last state with the revision of the change.
   */
  readonly bytes: StoredBytes;
  object(): StoredObject;
}

export type Selects = (object: StoredObject) => boolean;

/** The watcher must relist, because the state that its next event needs has been compacted. */
export class HistoryGoneError extends Error {
  constructor(key: string) {
    super(`the previous state of ${key} is no longer retained`);
    this.name = 'HistoryGoneError';
  }
}

/**
 * An object that starts to match is ADDED, and one that stops matching is DELETED, whatever the operation was.
 * Undefined if the change does not affect the watcher. Throws a `HistoryGoneError` if the previous state is needed but
 * was compacted.
 */
export function transitionOf(event: StoreEvent, selects: Selects | undefined): Transition | undefined {
  const before = event.previous;
  if (event.kind === 'delete') {
    if (before === undefined) throw new HistoryGoneError(event.key);
    return selects === undefined || selects(decodeStored(before))
      ? departed(before.value, before.modRevision, event.modRevision)
      : undefined;
  }
  const { kv } = event;
  if (selects === undefined) return transition(kv.version === 1 ? 'ADDED' : 'MODIFIED', kv);
  const matches = selects(decodeStored(kv));
  if (kv.version === 1) return matches ? transition('ADDED', kv) : undefined;
  if (before === undefined) throw new HistoryGoneError(kv.key);
  const matched = selects(decodeStored(before));
  if (matches) return transition(matched ? 'MODIFIED' : 'ADDED', kv);
  return matched ? departed(before.value, before.modRevision, kv.modRevision) : undefined;
}

function transition(type: ChangeType, bytes: StoredBytes): Transition {
  return { type, bytes, object: () => decodeStored(bytes) };
}

function departed(value: Uint8Array, last: Revision, at: Revision): Transition {
  return {
    type: 'DELETED',
    bytes: { value, modRevision: at },
    object: () => atRevision(decodeStored({ value, modRevision: last }), String(at)),
  };
}
