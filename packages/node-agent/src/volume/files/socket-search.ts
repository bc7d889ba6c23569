import { opendir, stat } from 'node:fs/promises';
import { join } from 'node:path';

/** `path` is relative to the searched one, and empty for that path itself. */
export type SocketSearch = { readonly kind: 'found'; readonly path: string } | { readonly kind: 'none' | 'too large' };

/**
 * Searches for a Unix socket or a named pipe, through which a container can reach a process of the host although its
 * mount is read-only. It follows no link below `root`, because a container resolves those in its own file system.
 */
export async function findSocket(root: string, entriesMax: number, onProgress: () => void): Promise<SocketSearch> {
  const stats = await stat(root);
  if (stats.isSocket() || stats.isFIFO()) return { kind: 'found', path: '' };
  const pending = stats.isDirectory() ? [''] : [];
  let entries = 0;
  for (let directory = pending.pop(); directory !== undefined; directory = pending.pop()) {
    const opened = await opendir(join(root, directory), { bufferSize: 1024 }).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
    });
    for await (const entry of opened ?? []) {
      onProgress();
      entries += 1;
      if (entries > entriesMax) return { kind: 'too large' };
      if (entry.isSocket() || entry.isFIFO()) return { kind: 'found', path: join(directory, entry.name) };
      if (entry.isDirectory()) pending.push(join(directory, entry.name));
    }
  }
  return { kind: 'none' };
}
