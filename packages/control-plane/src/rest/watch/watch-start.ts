import { resourceVersionTooLarge, resourceVersionTooOld } from '@berth/api';
import { listObjects, type Selection, type WatchOptions } from '@berth/registry';
import { type Consistency, type KeyValue, type Revision, type Store, StoreError } from '@berth/store';

/** Where a watch begins. */
export interface WatchStart {
  /** Sent as ADDED before anything else. */
  readonly initial: readonly KeyValue[];
  /** The revision of `initial`. Events follow from the next revision. */
  readonly revision: Revision;
  /** The client waits for a bookmark that says that the initial state is complete. */
  readonly announceEnd: boolean;
  /** The client specified the revision, which may be old. */
  readonly resumes: boolean;
}

/**
 * Without a resourceVersion, a watch starts with the current state; with 0, with any state; otherwise, with the changes
 * after that version. `sendInitialEvents` requests the state explicitly. Rejects before anything is sent: 410 if the
 * history is compacted, 504 if the version does not exist yet.
 */
export async function startWatch(
  store: Store,
  selection: Selection,
  options: WatchOptions,
  fresh: Consistency,
): Promise<WatchStart> {
  const { sendInitialEvents, resourceVersion } = options;
  const wantsState = sendInitialEvents ?? (resourceVersion === undefined || resourceVersion === 0);
  if (wantsState) {
    const version = resourceVersion === undefined ? {} : { resourceVersion };
    const { items, revision } = await listObjects(store, selection, version, fresh);
    return { initial: items, revision, announceEnd: sendInitialEvents === true, resumes: false };
  }
  const revision = await startRevision(store, selection, resourceVersion, fresh);
  const { compactRevision } = store.status();
  if (revision < compactRevision) throw resourceVersionTooOld(String(revision), String(compactRevision));
  return { initial: [], revision, announceEnd: false, resumes: revision === resourceVersion };
}

async function startRevision(
  store: Store,
  selection: Selection,
  asked: Revision | undefined,
  fresh: Consistency,
): Promise<Revision> {
  const known = asked !== undefined && asked !== 0;
  if (known && asked <= store.status().revision) return asked;
  const consistency: Consistency = known ? { kind: 'atLeast', revision: asked } : fresh;
  try {
    const { revision } = await store.range({ ...selection.range, countOnly: true, consistency });
    return known ? asked : revision;
  } catch (error) {
    if (known && error instanceof StoreError && (error.code === 'not-yet' || error.code === 'future-revision'))
      throw resourceVersionTooLarge(String(asked), String(store.status().revision));
    throw error;
  }
}
