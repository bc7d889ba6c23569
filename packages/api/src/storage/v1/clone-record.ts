import { isFields, isText } from '../../core/v1/json-annotation.ts';
import type { ApiObject } from '../../kind/api-object.ts';
import { recordedState } from '../../text/recorded-state.ts';

/** A `CloneRecord` as JSON, on a VolumeSnapshotContent or a PersistentVolume. A team can write neither. */
const cloneAnnotation = 'folder.berth.dev/clone';

/** The claim that a task writes files for. Servers of 0.2.0 omit it. */
export interface TaskOwner {
  readonly namespace: string;
  readonly claimBytes: number;
}

/** Creates `directory` from a consistent capture of `source` on the same node, unless it exists. */
export interface CloneTask {
  readonly kind: 'clone';
  readonly directory: string;
  /** If absent, the task only confirms that `directory` exists. */
  readonly source?: { readonly directory: string; readonly pauseSeconds: number };
  readonly owner?: TaskOwner;
}

export interface SnapshotRemovalTask {
  readonly kind: 'remove-snapshot';
  readonly directory: string;
}

export type SnapshotTask = CloneTask | SnapshotRemovalTask;

/** The latest task for the directory of a snapshot, or of a volume that is filled from a data source. */
export interface CloneRecord {
  readonly id: string;
  readonly nodeName: string;
  readonly task: SnapshotTask;
  /** Absent while the task runs. */
  readonly outcome?:
    | { readonly state: 'done'; readonly takenAtMs: number }
    | { readonly state: 'failed'; readonly error: string; readonly failedAtMs: number };
}

export function cloneRecordOf({ metadata }: ApiObject): CloneRecord | undefined {
  return recordedState(metadata.annotations?.[cloneAnnotation], isRecord);
}

export function withCloneRecord<T extends ApiObject>(object: T, record: CloneRecord | undefined): T {
  const { [cloneAnnotation]: _, ...others } = object.metadata.annotations ?? {};
  const annotations = { ...others, ...(record && { [cloneAnnotation]: JSON.stringify(record) }) };
  return { ...object, metadata: { ...object.metadata, annotations } };
}

/** Whether a volume still lacks the data of its claim's source. */
export function awaitsClone(volume: ApiObject): boolean {
  const record = cloneRecordOf(volume);
  return record !== undefined && record.outcome?.state !== 'done';
}

/** The name in `<data-dir>/volumes`. No volume has a name that begins with a dot, so no pod can mount it. */
export function snapshotDirectory(contentUid: string): string {
  return `.snapshot-${contentUid}`;
}

export function isSnapshotDirectory(name: string): boolean {
  return /^\.snapshot-[\w-]+$/.test(name);
}

function isRecord(value: unknown): value is CloneRecord {
  return isFields(value) && isText(value['id']) && isText(value['nodeName']) && isFields(value['task']);
}
