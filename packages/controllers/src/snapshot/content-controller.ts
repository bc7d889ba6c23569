import { int64Of, resources } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import {
  type CloneRecord,
  cloneRecordOf,
  isSnapshotDirectory,
  snapshotCheck,
  snapshotDirectory,
  snapshotResources,
  withCloneRecord,
} from '@berth/api/volume-copy';
import type { Controller, Now, Plan, View, Write } from '../controller.ts';
import { belongsToCopy } from '../copy-objects.ts';
import { isDeleting, withFinalizers } from '../ownership.ts';
import { nodeReturnMs } from '../volume/volume-controller.ts';
import { isReady } from '../volume-copy/claimed-volume.ts';
import { cloneOf, directoryReadBy, localClaim, lostNode, lostSource, recheckMs } from './clone-source.ts';
import { failedRecord } from './clone-tasks.ts';
import { type Content, contentNameOf, isLocalContent, type Snapshot, snapshotOf } from './snapshot-binding.ts';
import { snapshotStatusWrites } from './snapshot-controller.ts';
import { groupSource } from './snapshot-parts.ts';

const { contents, snapshots } = snapshotResources;
/** The snapshot controller of Kubernetes adds the same finalizer, and expects the driver to remove it. */
const contentFinalizer = 'snapshot.storage.kubernetes.io/volumesnapshotcontent-bound-protection';
/** A failed check or removal is repeated after this time. A failed copy is not, because it would pause the pods again. */
const retryMs = 60_000;

/** Creates and removes the directories of local snapshots, whichever snapshot controller has created their contents. */
export const snapshotContentController: Controller = {
  name: 'volume-snapshot-content',
  watches: [
    { resource: contents, keys: ({ metadata }) => [metadata.name] },
    { resource: snapshots, keys: (snapshot) => [contentNameOf(snapshot)] },
    {
      resource: resources.nodes.resource,
      keys: ({ metadata: { name } }, view) =>
        view.of(resources.nodes).get(name) === undefined
          ? view
              .of(contents)
              .list()
              .map(({ metadata }) => metadata.name)
          : [],
    },
  ],
  reconcile(view, key, now): Plan {
    const content: Content | undefined = view.of(contents).get(key);
    if (content === undefined || !isLocalContent(content)) return { writes: [] };
    const { metadata, spec } = content;
    const { finalizers = [], resourceVersion, uid } = metadata;
    const snapshot = snapshotOf(content, view);
    const wasBound = (spec?.volumeSnapshotRef?.uid ?? '') !== '';
    if (!finalizers.includes(contentFinalizer))
      return isDeleting(content) ? { writes: [] } : update(withFinalizers(content, [...finalizers, contentFinalizer]));
    if (isReleased(content, view) && isDeleting(content)) return finalize(content, view, now);
    if (isReleased(content, view) && wasBound && spec?.deletionPolicy === 'Delete')
      return { writes: [{ kind: 'delete', resource: contents, key, uid, resourceVersion }] };
    if (snapshot !== undefined && !wasBound) {
      const volumeSnapshotRef = { ...spec?.volumeSnapshotRef, uid: snapshot.metadata.uid };
      return update({ ...content, spec: { ...spec, volumeSnapshotRef } });
    }
    const record = cloneRecordOf(content);
    return record === undefined ? start(content, snapshot, view, now) : follow(content, record, snapshot, view, now);
  },
};

function isReleased(content: Content, view: View): boolean {
  const snapshot = snapshotOf(content, view);
  return snapshot === undefined || isDeleting(snapshot);
}

function start(content: Content, snapshot: Snapshot | undefined, view: View, now: Now): Plan {
  const handle = handleOf(content);
  if (handle !== undefined) {
    const [nodeName = '', directory = '', ...rest] = handle.split('/');
    if (nodeName !== '' && isSnapshotDirectory(directory) && rest.length === 0)
      return assign(content, { nodeName, task: { kind: 'clone', directory } });
    const error = `spec.source.snapshotHandle must have the form NODE/.snapshot-ID, found ${handle}`;
    return { writes: notReady(content, error, now) };
  }
  const claim = snapshot?.spec?.source?.persistentVolumeClaimName;
  if (snapshot === undefined || claim === undefined)
    return { writes: notReady(content, 'no VolumeSnapshot names a claim for this content', now) };
  const source = groupSource(snapshot, claim, view);
  if (typeof source === 'string') return { writes: notReady(content, source, now), requeueAfterMs: recheckMs };
  const writes = snapshotStatusWrites(
    contents,
    content,
    { readyToUse: false, restoreSize: source.sizeBytes },
    undefined,
    now,
  );
  const owner = {
    namespace: snapshot.metadata.namespace ?? '',
    ...(belongsToCopy(snapshot, view) && { isCopy: true }),
  };
  return writes.length > 0
    ? { writes }
    : assign(content, cloneOf(source, snapshotDirectory(content.metadata.uid), owner));
}

function follow(content: Content, record: CloneRecord, snapshot: Snapshot | undefined, view: View, now: Now): Plan {
  const { nodeName, outcome, task } = record;
  const isCopy = task.kind === 'clone' && task.source !== undefined;
  const lost = lostNode(record, view);
  if (outcome === undefined) {
    const source = localClaim(
      snapshot?.metadata.namespace,
      snapshot?.spec?.source?.persistentVolumeClaimName ?? '',
      view,
    );
    const error = lost ?? (snapshot ? lostSource(record, source) : 'the VolumeSnapshot was deleted during the copy');
    if (isCopy && error !== undefined) return update(withCloneRecord(content, failedRecord(record, error, now.wallMs)));
    const wait = isReady(nodeName, view) ? undefined : `node ${nodeName} is not ready`;
    return { writes: notReady(content, lost ?? wait, now), requeueAfterMs: recheckMs };
  }
  if (outcome.state === 'failed')
    return isCopy
      ? { writes: notReady(content, `${outcome.error}. To try again, create a new snapshot`, now) }
      : retry(content, record, now);
  // A node that registers with this name again may have a new disk.
  if (lost !== undefined) return assign(content, { nodeName, task: snapshotCheck(task) });
  const ready = {
    readyToUse: true,
    snapshotHandle: `${nodeName}/${task.directory}`,
    creationTime: content.status?.creationTime ?? int64Of(BigInt(outcome.takenAtMs) * 1_000_000n),
  };
  return { writes: snapshotStatusWrites(contents, content, ready, undefined, now) };
}

function finalize(content: Content, view: View, now: Now): Plan {
  const { deletionTimestamp = '', finalizers = [] } = content.metadata;
  const release = update(
    withFinalizers(
      content,
      finalizers.filter((name) => name !== contentFinalizer),
    ),
  );
  const wait = { writes: [], requeueAfterMs: recheckMs };
  const record = cloneRecordOf(content);
  if (record === undefined || content.spec?.deletionPolicy !== 'Delete' || isShared(content, view)) return release;
  const { nodeName, outcome, task } = record;
  if (lostNode(record, view) !== undefined)
    return now.wallMs - (parseTime(deletionTimestamp) ?? 0) >= nodeReturnMs ? release : wait;
  if (task.kind === 'remove-snapshot') return outcome?.state === 'done' ? release : retry(content, record, now);
  const volumes = view.of(resources.persistentVolumes).list();
  if (volumes.some((volume) => directoryReadBy(cloneRecordOf(volume)) === task.directory)) return wait;
  return assign(content, { nodeName, task: { kind: 'remove-snapshot', directory: task.directory } });
}

/** Whether another content has the same directory. Of two that are deleted together, both remove it. */
function isShared(content: Content, view: View): boolean {
  const handle = handleOf(content);
  const isInUse = (other: Content) => !isDeleting(other) || !isReleased(other, view);
  return (
    handle !== undefined &&
    view
      .of(contents)
      .list()
      .some((other) => handleOf(other) === handle && isInUse(other))
  );
}

function handleOf({ spec, status }: Content): string | undefined {
  return spec?.source?.snapshotHandle ?? status?.snapshotHandle;
}

function retry(content: Content, record: CloneRecord, now: Now): Plan {
  if (record.outcome?.state !== 'failed') return { writes: notReady(content, undefined, now) };
  const { error, failedAtMs } = record.outcome;
  const requeueAfterMs = failedAtMs + retryMs - now.wallMs;
  return requeueAfterMs > 0 ? { writes: notReady(content, error, now), requeueAfterMs } : assign(content, record);
}

function assign(content: Content, { nodeName, task }: Pick<CloneRecord, 'nodeName' | 'task'>): Plan {
  const { resourceVersion, uid } = content.metadata;
  return update(withCloneRecord(content, { id: `${task.kind}-${uid}-${resourceVersion}`, nodeName, task }));
}

function notReady(content: Content, error: string | undefined, now: Now): readonly Write[] {
  return snapshotStatusWrites(contents, content, { readyToUse: false }, error, now);
}

function update(object: Content): Plan {
  return { writes: [{ kind: 'update', resource: contents, object }] };
}
