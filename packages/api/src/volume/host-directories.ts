import type { PersistentVolumeClaim } from '../core/v1/persistent-volume-claim.ts';
import type { PodSpec } from '../core/v1/pod-spec.ts';
import { isFields, isShortListOf, isText } from '../meta/json-annotation.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { recordedState } from '../text/recorded-state.ts';

/** On a claim: the directories and files of its node that are backed up and restored with it. */
export const hostDirectoriesAnnotation = 'berth.dev/backup-host-directories';
/** On a claim: by path, when the newest backup with that directory began. */
export const lastHostBackupsAnnotation = 'berth.dev/last-backup-host-directories';
/** The name of a host directory in its snapshot. */
export const savedHostDirectory = 'files';
/** The copy of a single file is a directory with only this entry. */
export const savedFileName = '.berth-file';
/** The only entry of a snapshot's copy of a path that was a socket, a device or a pseudo file system. */
export const savedNoDataName = '.berth-no-data';

/** What a node must know of a namespace to capture or restore its host paths. A server adds it to a task. */
export interface HostPathRules {
  /** The host paths that its pods and workloads can write to. */
  readonly written: readonly string[];
  /** Those of them that are left out, also inside a path that is saved. */
  readonly excluded: readonly string[];
  /** The backup targets that are directories. */
  readonly targets: readonly string[];
}

/** A host path that was to be saved, and could not be. */
export interface OmittedPath {
  readonly path: string;
  readonly reason: string;
}

/** The copy of a host directory or file. Claims that share the directory name the same snapshot. */
export interface HostDirectoryCopy {
  readonly path: string;
  readonly snapshot: string;
  readonly bytes: number;
  /** Absent before 0.7.0. */
  readonly files?: number;
  readonly isFile?: boolean;
}

export interface RestoredHostDirectory {
  readonly path: string;
  /** Where its earlier contents are. Absent if it was missing or empty. */
  readonly previous?: string;
}

interface Annotated {
  readonly metadata: ObjectMeta;
}

/** Paths that exist on every node and hold no application data. */
export function isSystemPath(path: string): boolean {
  return /^\/(?:(?:dev|proc|sys|run|var\/run|(?:usr\/)?lib\/modules)(?:\/.*)?|etc\/(?:localtime|timezone)|)$|\.sock$/.test(
    path,
  );
}

/** Absolute, normalized and not of the system. */
export function isHostDirectory(path: unknown): path is string {
  return isText(path) && path === normalHostPath(path) && !/\/\.\.(?:\/|$)|\p{Cc}/u.test(path) && !isSystemPath(path);
}

export function normalHostPath(path: string): string {
  const parts = path.split('/').filter((part) => part !== '' && part !== '.');
  return `/${parts.join('/')}`;
}

/** Whether `path` is the directory or below it. */
export function isWithin(directory: string, path: string): boolean {
  return `${path}/`.startsWith(`${directory}/`);
}

/** Sorted, and without the paths that another one contains. */
export function outermostPaths(paths: readonly string[]): readonly string[] {
  const all = [...new Set(paths)].toSorted();
  return all.filter((path) => !all.some((other) => other !== path && isWithin(other, path)));
}

export function parseHostDirectories(text: string | undefined): readonly string[] | undefined {
  return recordedState(text, (value): value is readonly string[] => isShortListOf(value, isHostDirectory));
}

export function hostDirectoriesOf({ metadata }: Annotated): readonly string[] {
  return parseHostDirectories(metadata.annotations?.[hostDirectoriesAnnotation]) ?? [];
}

/** When the newest backup of the claim began, if it contains the directory. */
export function lastHostBackupOf({ metadata }: Annotated, path: string): string | undefined {
  const times = recordedState(metadata.annotations?.[lastHostBackupsAnnotation], isFields) ?? {};
  const [, time] = Object.entries(times).find(([directory]) => isWithin(directory, path)) ?? [];
  return isText(time) ? time : undefined;
}

export function isHostDirectoryCopy(value: unknown): value is HostDirectoryCopy {
  if (!isFields(value)) return false;
  const { bytes, path, snapshot } = value;
  const hasSize = Number.isSafeInteger(bytes) && Number(bytes) >= 0;
  return hasSize && isHostDirectory(path) && isText(snapshot) && /^[\da-f]{8,64}$/.test(snapshot);
}

/** Each copy once, although several claims name it. */
export function distinctCopies(
  volumes: readonly { readonly hostDirectories?: readonly HostDirectoryCopy[] }[],
): readonly HostDirectoryCopy[] {
  const all = volumes.flatMap(({ hostDirectories = [] }) => hostDirectories);
  return [...new Map(all.map((copy) => [copy.snapshot, copy])).values()];
}

/** The empty claim that keeps a service of a stack on its node. Those of 0.3.0 have no mark but their name and size. */
export function isPinClaim({ metadata: { labels, name = '' }, spec }: PersistentVolumeClaim): boolean {
  const isOfStack = labels?.['berth.dev/stack'] !== undefined;
  return isOfStack && /-node-[4-9bcdf]+$/.test(name) && spec?.resources?.requests?.['storage'] === '1Mi';
}

export interface HostMount {
  /** Normalized, and with the mount's `subPath`. */
  readonly path: string;
  readonly isWritten: boolean;
}

/** The host paths that the containers mount, without sockets, devices and the paths of the system. */
export function hostMountsOf({ containers, initContainers = [], volumes = [] }: PodSpec): readonly HostMount[] {
  const mounts = [...initContainers, ...containers].flatMap(({ volumeMounts = [] }) => volumeMounts);
  return mounts.flatMap(({ name, readOnly, subPath = '' }) => {
    const source = volumes.find((volume) => volume.name === name)?.hostPath;
    if (source === undefined || /Socket|Device/.test(source.type ?? '')) return [];
    const path = normalHostPath(`${source.path}/${subPath}`);
    return isSystemPath(path) ? [] : [{ path, isWritten: readOnly !== true }];
  });
}

/**
 * Whether a capture of a namespace's directory pauses the pod, and a restore needs it stopped. A mount of a parent
 * counts only if it is writable and in that namespace, because tools such as file managers mount whole disks.
 */
export function usesHostDirectory(
  { metadata, spec }: Annotated & { readonly spec: PodSpec },
  namespace: string,
  directory: string,
): boolean {
  return hostMountsOf(spec).some(
    ({ isWritten, path }) =>
      isWithin(directory, path) || (isWritten && metadata.namespace === namespace && isWithin(path, directory)),
  );
}
