// A restore exchanges the contents of a directory, not the directory itself. That may be a mount point, or the working
// directory of the user who runs the restore. Both steps can be repeated after an interruption.
import { setAside } from './host-directory.ts';
import { allSettled, ignoring, type OpenPath } from './open-path.ts';

/** The entries that stay are given by their relative paths. Their parents stay with them. */
function keptBelow(kept: readonly string[], name: Buffer): readonly string[] {
  return kept.flatMap((path) => (path.startsWith(`${name}/`) ? path.slice(`${name}/`.length) : []));
}

/** Moves the entries of `directory` into `previous`. */
export async function moveOut(directory: OpenPath, previous: OpenPath, kept: readonly string[]): Promise<void> {
  await copyAttributes(directory, previous);
  await forEachEntry(directory, kept, async (name, inner) => {
    await using parent = inner.length > 0 ? await directory.directory(name).catch(ignoring('ENOTDIR')) : undefined;
    if (parent === undefined) return await setAside(directory, name, name, previous);
    await previous.makeDirectory(name, 0o700);
    await using place = await previous.directory(name);
    await moveOut(parent, place, inner);
  });
}

/** Moves the entries of `staged` into `directory`. What has appeared there under their names goes into `previous`. */
export async function moveIn(
  staged: OpenPath,
  directory: OpenPath,
  previous: OpenPath,
  kept: readonly string[],
): Promise<void> {
  await forEachEntry(staged, kept, async (name, inner) => {
    const open = (parent: OpenPath) => parent.directory(name).catch(ignoring('ENOENT', 'ENOTDIR'));
    await using from = inner.length > 0 ? await open(staged) : undefined;
    await using to = from && (await open(directory));
    if (from !== undefined && to !== undefined) return await moveIn(from, to, previous, inner);
    await setAside(directory, name, name, previous);
    await staged.move(name, directory);
  });
  await copyAttributes(staged, directory);
}

/** It lists the names first, because a directory that changes can skip entries. */
async function forEachEntry(
  directory: OpenPath,
  kept: readonly string[],
  work: (name: Buffer, inner: readonly string[]) => Promise<void>,
): Promise<void> {
  const batches: (readonly Buffer[])[] = [];
  for await (const batch of directory.nameBatches()) batches.push(batch);
  for (const batch of batches)
    await allSettled(batch.flatMap((name) => (kept.includes(`${name}`) ? [] : work(name, keptBelow(kept, name)))));
}

async function copyAttributes(from: OpenPath, to: OpenPath): Promise<void> {
  const [{ gid, mode, uid }, present] = await Promise.all([from.stat(), to.stat()]);
  if (uid !== present.uid || gid !== present.gid) await to.chown(uid, gid);
  if (mode !== present.mode) await to.chmod(mode);
}
