import type { ApiObject } from '../../kind/api-object.ts';
import { isFields, isShortListOf, isText } from '../../meta/json-annotation.ts';
import { recordedState } from '../../text/recorded-state.ts';
import { type HostPathRules, isHostDirectory } from '../../volume/host-directories.ts';

/** A `CloneRecord` as JSON, on a VolumeSnapshotContent or a PersistentVolume. A team can write neither. */
const cloneAnnotation = 'folder.berth.dev/clone';

/** The namespace that a task writes files for. Servers of 0.2.0 omit it. */
export interface TaskOwner {
  readonly namespace: string;
  /** The files are for a copy of a stack. */
  readonly isCopy?: boolean;
}

/** Creates `directory` from a consistent capture of `source` on the same node, unless it exists. */
export interface CloneTask {
  readonly kind: 'clone';
  readonly directory: string;
  /** If absent, the task only confirms that `directory` exists. */
  readonly source?: { readonly directory: string; readonly pauseSeconds: number };
  /** In place of `source`: a snapshot or one of its parts, which is renamed. Only the copy of a stack does that. */
  readonly takes?: string;
  readonly owner?: TaskOwner;
  /** What a snapshot captures at the same instant as `source`. */
  readonly parts?: readonly SnapshotPart[];
  readonly hostRules?: HostPathRules;
  /** The members of a snapshot that come from the node's archive. The others get their present files. */
  readonly moments?: readonly MemberMoment[];
}

/** `log`: the commits from before `timeMs`. `files`: the periodic snapshot that was taken at `timeMs`. */
export interface PartMoment {
  readonly kind: 'log' | 'files';
  readonly timeMs: number;
}

export interface MemberMoment extends PartMoment {
  /** The claim or the host path. */
  readonly part: string;
  /** The directory of that claim's volume, or the host path. */
  readonly member: string;
}

/** On a VolumeSnapshot with a group: by claim or host path, a `PartMoment`, as JSON. */
export const snapshotMomentsAnnotation = 'berth.dev/snapshot-moments';

export function parseSnapshotMoments(text: string): Readonly<Record<string, PartMoment>> | undefined {
  const isMoment = (value: unknown): boolean =>
    isFields(value) && ['log', 'files'].includes(String(value['kind'])) && Number.isSafeInteger(value['timeMs']);
  return recordedState<Record<string, PartMoment>>(
    text,
    (value) => isFields(value) && Object.values(value).every(isMoment),
  );
}

/** Another volume, or a host directory that is backed up with `claim`. */
export type SnapshotPart =
  { readonly claim: string; readonly directory: string } | { readonly claim: string; readonly path: string };

/** On a VolumeSnapshot: a `SnapshotGroup` as JSON. */
export const snapshotGroupAnnotation = 'berth.dev/snapshot-group';

/** The claims that a snapshot captures together, each with its host directories. */
export type SnapshotGroup = Readonly<Record<string, readonly string[]>>;

export function parseSnapshotGroup(text: string | undefined): SnapshotGroup | undefined {
  return recordedState(
    text,
    (value): value is SnapshotGroup =>
      isFields(value) && Object.values(value).every((paths) => isShortListOf(paths, isHostDirectory)),
  );
}

/** Has a subdirectory for each part of the snapshot, which is named after its index. */
export function snapshotPartsDirectory(directory: string): string {
  return `${directory}-parts`;
}

/** The task that confirms the directory of another. Without a source, it cannot fill a snapshot with newer data. */
export function snapshotCheck(task: SnapshotTask): CloneTask {
  return { kind: 'clone', directory: task.directory, ...('parts' in task && { parts: task.parts }) };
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
