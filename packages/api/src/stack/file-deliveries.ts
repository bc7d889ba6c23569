// How the project files below a bind mount reach the directory that a service also writes to.
import type { Secret } from '../core/v1/secret.ts';
import { isFields, isListOf, isText } from '../meta/json-annotation.ts';
import { base64Decode } from '../schema/base64.ts';
import type { Section } from '../section/section.ts';
import { recordedState } from '../text/recorded-state.ts';

/**
 * The first 16 digits of the content's SHA-256, followed by `x` for an executable file and by `l` for a symbolic link.
 * It can also be `absentFile` or `blockedFile`.
 */
export type FileVersion = string;
/** By the name below the mount, which is empty if the mount is a single file. */
export type FileVersions = Readonly<Record<string, FileVersion>>;

export const absentFile = '';
/** A directory or a special file has the name, or one of its parents is no directory. */
export const blockedFile = 'blocked';
export const versionDigits = 16;

/** The project files of one mount in one release. It is in a Secret, because a digest lets a reader test guesses. */
export interface FileDelivery {
  readonly id: string;
  /** Of the mount, within the project. */
  readonly path: string;
  readonly files: FileVersions;
  /** The names that Git does not track. They are never removed. */
  readonly untracked: readonly string[];
  /** For each file that the deploy has changed, the versions that it has found or expected there. */
  readonly replaces: Readonly<Record<string, readonly FileVersion[]>>;
  /** It has the contents. Absent if the service mounts the very checkout that was deployed. */
  readonly image?: string | undefined;
  /** Of a single file in that checkout. A container keeps the old file if a program replaces it. */
  readonly inode?: string | undefined;
}

/** The body of a request to `nodeimages/files`. */
export interface FileQuestion {
  /** The claim that has the files or, with `hostPath`, that ties them to a node. */
  readonly claim?: string | undefined;
  readonly hostPath?: string | undefined;
  readonly subPath?: string | undefined;
  readonly names: readonly string[];
}

/** The keys are the UIDs of all namespaces. A node removes the records and the kept files of any other. */
export const namespaceSection: Section<true> = { name: 'namespaces' };

export const fileDeliveryKey = 'files.json';

/** Whether the Secret is a list of files, and has no value of a user. */
export function isFileList({ data = {} }: Pick<Secret, 'data'>): boolean {
  return Object.keys(data).join() === fileDeliveryKey && fileDeliveryOf({ data }) !== undefined;
}

export function fileDeliveryOf(secret: Pick<Secret, 'data'> | undefined): FileDelivery | undefined {
  const data = secret?.data?.[fileDeliveryKey];
  const isVersion = (value: unknown): boolean => typeof value === 'string' && /^[0-9a-z]*$/.test(value);
  return recordedState<FileDelivery>(
    data && new TextDecoder().decode(base64Decode(data)),
    ({ files, id, replaces, untracked }) =>
      isText(id) &&
      isFields(files) &&
      Object.values(files).every(isVersion) &&
      Array.isArray(untracked) &&
      isFields(replaces) &&
      Object.values(replaces).every((each) => isListOf(each, (one): one is string => isVersion(one))),
  );
}

/** A name such as `constructor` is a file like any other. */
export function versionIn(versions: FileVersions, name: string): FileVersion {
  return (Object.hasOwn(versions, name) ? versions[name] : undefined) ?? absentFile;
}

/** A service that changes only the mode of a file has not changed the file. */
export function hasSameContent(one: FileVersion, other: FileVersion): boolean {
  return one.replace(/x$/, '') === other.replace(/x$/, '');
}

export function changedNames(one: FileVersions, other: FileVersions): readonly string[] {
  const names = new Set([...Object.keys(one), ...Object.keys(other)]);
  return [...names].filter((name) => versionIn(one, name) !== versionIn(other, name)).sort();
}
