import { chmod, chown, mkdir, stat } from 'node:fs/promises';
import { dirname } from 'node:path';

/** Makes a folder in which everybody may write; one that is there stays as its users have made it. May be repeated, wherever it broke off. */
export async function makeOpenFolder(path: string, group: number | undefined): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  // Without any rights: so the next agent sees that it is not finished.
  await mkdir(path, { recursive: true, mode: 0 });
  if (((await stat(path)).mode & 0o777) === 0) await openToAll(path, group);
}

/** Everybody may write, and new files belong to the group. */
export async function openToAll(path: string, group: number | undefined): Promise<void> {
  if (group !== undefined) await chown(path, 0, group);
  await chmod(path, group === undefined ? 0o777 : 0o2777);
}
