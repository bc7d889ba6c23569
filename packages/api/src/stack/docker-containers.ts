import { isFields, isListOf } from '../meta/json-annotation.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { recordedState } from '../text/recorded-state.ts';

/** On a pod that behaves as in Docker: `DockerContainer`s as JSON, by container name. */
export const dockerContainersAnnotation = 'docker.berth.dev/containers';

/** On the claim of a stack's named volume: the name that the volume has in Docker. */
export const volumeNameAnnotation = 'berth.dev/volume-name';
/** On the claim of a stack's anonymous volume: `SERVICE:PATH`. */
export const anonymousVolumeAnnotation = 'berth.dev/anonymous-volume';

export interface FileAttributes {
  readonly uid: number;
  readonly gid: number;
  /** Permission bits. */
  readonly mode: number;
}

/** The attributes that the Compose file sets for a secret or config. They take precedence over those of `source`. */
export interface DockerFile extends Partial<FileAttributes> {
  /** Those of the local file that it was read from. */
  readonly source?: FileAttributes;
}

/** What a container has in Docker beyond its pod spec. Paths are absolute and normalized. */
export interface DockerContainer {
  /** The mount options of the engine's tmpfs that replaces the `emptyDir` in memory at each path. */
  readonly tmpfs?: Readonly<Record<string, readonly string[]>>;
  /** Files of Secrets and ConfigMaps that are mounted one by one, in place of the volume that contains them. */
  readonly files?: Readonly<Record<string, DockerFile>>;
  /** Read-only mounts of claims that get the image's files while they are empty. */
  readonly fill?: readonly string[];
  /** The variables of the image that the container does not get. */
  readonly unset?: readonly string[];
  /** It uses the IPC namespace and `/dev/shm` of the pod instead of its own. */
  readonly sharesIpc?: boolean;
}

export type DockerContainers = Readonly<Record<string, DockerContainer>>;

export function fileAttributesOf({ source, ...given }: DockerFile): FileAttributes {
  return { uid: 0, gid: 0, mode: 0o444, ...source, ...given };
}

export function isReadableForAll({ mode }: FileAttributes): boolean {
  return (mode & 0o444) === 0o444;
}

/** Only options that affect nothing but the tmpfs itself: no `bind`, `remount` or propagation. */
export function isTmpfsOption(option: unknown): option is string {
  const flags = /^(?:r[ow]|defaults|(?:no)?(?:exec|suid|dev|atime|diratime|relatime|strictatime)|a?sync|dirsync)$/;
  const values = /^(?:size=\d{1,16}[kmg%]?|nr_(?:inodes|blocks)=\d{1,12}[kmg]?|mode=[0-7]{1,5}|[ug]id=\d{1,10})$/i;
  return typeof option === 'string' && (flags.test(option) || (values.test(option) && /^[a-z_]+=/.test(option)));
}

export function isVariableName(name: unknown): name is string {
  return typeof name === 'string' && /^[ -<>-~]+$/.test(name);
}

/** Throws if the annotation is invalid. */
export function dockerContainersOf(metadata: ObjectMeta | undefined): DockerContainers {
  const containers = recordedState<DockerContainers>(
    metadata?.annotations?.[dockerContainersAnnotation] ?? '{}',
    isContainers,
  );
  if (containers === undefined) throw new Error(`annotation ${dockerContainersAnnotation}: ${expected}`);
  return containers;
}

const expected =
  'must be {"CONTAINER": {"tmpfs": {"/tmp": ["size=64m", "mode=1777", "uid=1", "gid=1", "exec"]}, "files": {"/run/secrets/key": {"uid": 1, "gid": 1, "mode": 256}}, "fill": ["/data"], "unset": ["NAME"], "sharesIpc": true}} or a subset of these keys, with normalized paths, modes up to 511, and only mount options of a tmpfs';

export function dockerContainersError(text: string): string | undefined {
  return recordedState(text, isContainers) === undefined ? expected : undefined;
}

/** Unknown keys are ignored, so that a later release can add some. */
function isContainers(value: unknown): value is DockerContainers {
  return isFields(value) && Object.values(value).every(isContainer);
}

function isContainer(value: unknown): boolean {
  if (!isFields(value)) return false;
  const { files = {}, fill = [], sharesIpc = false, tmpfs = {}, unset = [] } = value;
  return (
    typeof sharesIpc === 'boolean' &&
    isListOf(fill, isNormalized) &&
    isListOf(unset, isVariableName) &&
    isByPath(tmpfs, (options) => isListOf(options, isTmpfsOption)) &&
    isByPath(files, (file) => hasAttributes(file) && hasAttributes(file['source'] ?? {}))
  );
}

function isNormalized(path: unknown): path is string {
  return typeof path === 'string' && path.startsWith('/') && !/\/\.{0,2}(?:\/|$)/.test(path);
}

function isByPath(value: unknown, isEntry: (entry: unknown) => boolean): boolean {
  return isFields(value) && Object.entries(value).every(([path, entry]) => isNormalized(path) && isEntry(entry));
}

/** The largest user or group ID of Linux. */
export const accountIdMax: number = 2 ** 32 - 2;

function hasAttributes(value: unknown): value is Readonly<Record<string, unknown>> {
  if (!isFields(value)) return false;
  const { gid = 0, mode = 0, uid = 0 } = value;
  const isUpTo = (most: number, each: unknown) => Number.isInteger(each) && Number(each) >= 0 && Number(each) <= most;
  return isUpTo(accountIdMax, uid) && isUpTo(accountIdMax, gid) && isUpTo(0o777, mode);
}
