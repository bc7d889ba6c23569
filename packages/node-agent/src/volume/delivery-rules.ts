// Which project files the start of a container writes.
import { absentFile, changedNames, type FileDelivery, type FileVersion, versionIn } from '@berth/api/stack';
import type { FileWrite } from './files/project-files.ts';

/** Beyond this, a record forgets the oldest versions, which a restore then treats as changes of the service. */
const earlierVersionsMax = 10_000;

type NamedVersion = readonly [name: string, version: FileVersion];

/** The last restore, import or refill that has replaced the data of a mount. */
export interface RestoreNote {
  readonly id: string;
  readonly isRefill: boolean;
  /** The project files have not been delivered since. */
  readonly isPending: boolean;
  /** Where the previous contents of a path on the node are: a directory of the node, and a path below it. */
  readonly previous?: readonly [directory: string, path: string] | undefined;
}

/** What this node has last delivered to a directory or file. */
export interface DeliveryRecord extends Pick<FileDelivery, 'files' | 'id' | 'image' | 'untracked'> {
  /** Of the directory. After a move or a new copy it differs, and the directory may not have `files`. */
  readonly identity: string;
  readonly place: { readonly claim?: string | undefined; readonly hostPath?: string | undefined };
  /** The versions that later deliveries have replaced or removed, the oldest first. */
  readonly earlier: readonly NamedVersion[];
  readonly restore?: RestoreNote | undefined;
  /** By the name of a container. */
  readonly users: Readonly<Record<string, DeliveryUser>>;
}

/** The last delivery of a container, and the pod that has made it. */
interface DeliveryUser {
  readonly id: string;
  readonly pod: string;
  readonly createdAt: string;
  /** The pod belongs to a Job. */
  readonly isOneOff?: boolean;
}

/**
 * The users of the present files, if all are one-off services. Once their pods have failed or are gone, the release has
 * not reached the other services, and those get their own files back.
 */
export function oneOffHolders({ id, users }: DeliveryRecord): readonly (readonly [name: string, DeliveryUser])[] {
  const holders = Object.entries(users).filter(([, user]) => user.id === id);
  return holders.every(([, user]) => user.isOneOff) ? holders : [];
}

/**
 * A file is replaced if the deploy has seen its content, or if this node has delivered it. So a rollback, a restart and
 * a start on other data keep what the service has written. Only the step that the deploy has reviewed, from the version
 * in the record, also replaces other content, which is then kept.
 */
export function plannedWrites(
  { files, id, image, replaces }: FileDelivery,
  record: DeliveryRecord | undefined,
): readonly Omit<FileWrite, 'source'>[] {
  if (record?.id === id) return [];
  // The files in the checkout are the user's, so only the writes of an earlier delivery are undone.
  if (image === undefined && record?.image === undefined) return [];
  const reviewed = new Map(Object.entries(replaces));
  const undone = record ? changedNames(record.files, files) : [];
  const isRemovable = (name: string): boolean => record?.untracked.includes(name) !== true;
  return [...new Set([...reviewed.keys(), ...undone])].flatMap((name) => {
    const [version, expected = []] = [versionIn(files, name), reviewed.get(name)];
    if (version === absentFile && !isRemovable(name)) return [];
    const delivered = record ? [versionIn(record.files, name)] : [];
    return {
      name,
      version,
      replaces: [...expected, ...delivered],
      isForced: record !== undefined && expected.includes(versionIn(record.files, name)),
      stored: record?.image === undefined ? absentFile : versionIn(record.files, name),
    };
  });
}

/**
 * Replaced data has the project files of another release. Content that no release has had is a change of the service,
 * which the user wants back. Only a refill replaces it, because the releases of the other stack are unknown here.
 */
export function writesAfterRestore(
  delivery: FileDelivery,
  record: DeliveryRecord,
): readonly Omit<FileWrite, 'source'>[] {
  const { files, id, replaces } = delivery;
  // A deploy may follow the restore before any container starts. An earlier review was about other data.
  const reviewed = new Map(record.id === id ? [] : Object.entries(replaces));
  const earlier = Map.groupBy(earlierVersions(delivery, record), ([name]) => name);
  return [...new Set([...Object.keys(files), ...earlier.keys(), ...reviewed.keys()])].map((name) => {
    const version = versionIn(files, name);
    const delivered = earlier.get(name)?.map(([, each]) => each) ?? [];
    const isForced = record.restore?.isRefill === true && version !== absentFile;
    return {
      name,
      version,
      replaces: [absentFile, ...delivered, ...(reviewed.get(name) ?? [])],
      isForced,
      stored: absentFile,
    };
  });
}

/** The value of `earlier` after a delivery. It leaves out an untracked file that is gone, so that nothing removes it. */
export function earlierVersions({ files }: FileDelivery, record: DeliveryRecord | undefined): readonly NamedVersion[] {
  if (record === undefined) return [];
  const changed = Object.entries(record.files).filter(([name, version]) => versionIn(files, name) !== version);
  const untracked = new Set(record.untracked);
  return [...record.earlier, ...changed]
    .filter(([name]) => Object.hasOwn(files, name) || !untracked.has(name))
    .slice(-earlierVersionsMax);
}
