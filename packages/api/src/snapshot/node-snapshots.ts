import type { NodeSnapshot } from '../berth/v1/node-maintenance.ts';
import { cloneRecordOf } from '../storage/v1/clone-record.ts';
import type { VolumeSnapshotContent } from './snapshot-objects.ts';

/** The snapshots that the node stores or is taking, without those that have failed or are being removed. */
export function snapshotsOn(contents: readonly VolumeSnapshotContent[], nodeName: string): readonly NodeSnapshot[] {
  return contents.flatMap((content) => {
    const record = cloneRecordOf(content);
    if (record?.nodeName !== nodeName || record.task.kind !== 'clone') return [];
    // A task without a source only checks a directory, and is repeated after a failure.
    if (record.outcome?.state === 'failed' && record.task.source !== undefined) return [];
    const { name = '', namespace = '' } = content.spec?.volumeSnapshotRef ?? {};
    return { namespace, name, contentName: content.metadata.name ?? '' };
  });
}

export function snapshotText({ contentName, name, namespace }: NodeSnapshot): string {
  return `snapshot ${namespace}/${name} (content ${contentName})`;
}
