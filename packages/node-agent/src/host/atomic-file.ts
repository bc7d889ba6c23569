import { rename, writeFile } from 'node:fs/promises';

/** The suffix of the temporary file during a write. A killed process can leave it behind. */
export const unfinishedSuffix = '.new';

/** Writes a file atomically, with mode 0600. Supports only one writer at a time. */
export async function writeFileAtomically(path: string, content: string | Uint8Array): Promise<void> {
  await writeFile(path + unfinishedSuffix, content, { mode: 0o600 });
  await rename(path + unfinishedSuffix, path);
}

/** A `catch` handler that rethrows unless the path does not exist. An unreadable file must not count as missing. */
export function undefinedIfMissing(error: unknown): undefined {
  const { code } = error as NodeJS.ErrnoException;
  if (code !== 'ENOENT' && code !== 'ENOTDIR') throw error;
}
