// The directory in which a node keeps the records of a namespace's deliveries, and the files that they have replaced.
import { basename, dirname, join, relative } from 'node:path';
import { isCopyNamespace, isWithin, type Namespace, type ResticTask } from '@berth/api';
import type { RestoredHostDirectory } from '@berth/api/backup';
import { KeyedMutex, writeFileAtomically } from '@berth/world';
import type { DeliveryRecord } from './delivery-rules.ts';
import { listNames, readText, removeFile } from './files/agent-files.ts';
import { removeTree } from './files/remove-tree.ts';
import type { PodDirectories } from './pod-directories.ts';

export interface FileExpiry {
  /** The UIDs of the namespaces that exist. */
  readonly namespaces: Pick<ReadonlySet<string | undefined>, 'has'>;
  readonly nowMs: number;
  readonly retentionMs: number;
}

/** By namespace. */
export const recordMutex: KeyedMutex = new KeyedMutex();
const recordName = /^[\da-f]{32}\.json$/;

/** With the UID in its name, a later namespace of the same name gets another directory. */
export function homeOf(directories: PodDirectories, namespace: Namespace): string {
  const { name, uid } = namespace.metadata;
  const parts = [name, uid, ...(isCopyNamespace(namespace) ? ['copy'] : [])];
  return directories.own(join(directories.projectFiles, parts.join('_')));
}

/** The directory of a deleted namespace stays as long as a deleted volume does, and that of a copy goes at once. */
export async function removeExpiredHomes(
  directories: PodDirectories,
  { namespaces, nowMs, retentionMs }: FileExpiry,
): Promise<void> {
  const root = directories.own(directories.projectFiles);
  for (const name of await listNames(root)) {
    const [, uid, copy] = name.split('_');
    const marker = join(root, name, 'deleted-at');
    // A restore of the cluster can bring a namespace back.
    if (namespaces.has(uid)) await removeFile(marker);
    else {
      const deletedMs = await readJson<number>(marker);
      if (copy !== undefined || nowMs >= (deletedMs ?? nowMs) + retentionMs) await removeTree(join(root, name));
      else if (deletedMs === undefined) await writeFileAtomically(marker, JSON.stringify(nowMs));
    }
  }
}

/** Makes the next start of a container deliver all project files of the replaced data. A repetition changes nothing. */
export async function recordRestore(
  directories: PodDirectories,
  task: Extract<ResticTask, { readonly kind: 'commit' }>,
  restored: readonly RestoredHostDirectory[] = [],
): Promise<void> {
  const root = directories.own(directories.projectFiles);
  const { claim, host, isRefill = false, namespace } = task;
  const note = async (path: string): Promise<void> => {
    const record = await readJson<DeliveryRecord>(path);
    const { hostPath } = record?.place ?? {};
    const outer = restored.find((each) => hostPath !== undefined && isWithin(each.path, hostPath));
    // All claims that share a path restore it with the same ID, possibly days apart.
    const id = (outer && host?.id) ?? task.id;
    if (record === undefined || record.restore?.id === id || (!outer && record.place.claim !== claim)) return;
    const previous = outer?.previous && [
      dirname(outer.previous),
      join(basename(outer.previous), relative(outer.path, hostPath ?? '')),
    ];
    await writeFileAtomically(
      path,
      JSON.stringify({ ...record, restore: { id, isRefill, isPending: true, previous } }),
    );
  };
  await recordMutex.run(namespace, async () => {
    for (const home of (await listNames(root)).filter((name) => name.startsWith(`${namespace}_`)))
      for (const name of await listNames(join(root, home)))
        if (recordName.test(name)) await note(join(root, home, name));
  });
}

export async function readJson<T>(path: string): Promise<T | undefined> {
  const text = await readText(path);
  return text === undefined ? undefined : (JSON.parse(text) as T);
}
