import { rename, writeFile } from 'node:fs/promises';

/** Behind the name of a file while it is being written; a process that was killed leaves it. */
export const unfinishedSuffix = '.new';

/** Readers find all of the old content or all of the new, wherever this breaks off. For its owner's eyes only; one writer at a time. */
export async function writeWhole(path: string, content: string | Uint8Array): Promise<void> {
  await writeFile(path + unfinishedSuffix, content, { mode: 0o600 });
  await rename(path + unfinishedSuffix, path);
}

/** For `catch` of a read: throws it again, unless nothing is there. What cannot be read is not gone. */
export function unlessMissing(error: unknown): undefined {
  const { code } = error as NodeJS.ErrnoException;
  if (code !== 'ENOENT' && code !== 'ENOTDIR') throw error;
}
