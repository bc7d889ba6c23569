import { ignoring, type OpenPath } from './open-path.ts';

/** `path` is relative to the searched one, and empty for that path itself. */
export type SocketSearch = { readonly kind: 'found'; readonly path: string } | { readonly kind: 'none' | 'too large' };

/** Each level holds two descriptors. A deeper tree counts as too large. */
const depthMax = 128;

/**
 * Searches for a Unix socket or a named pipe, through which a container can reach a process of the host although its
 * mount is read-only. It follows no link below `root`, because a container resolves those in its own file system.
 */
export async function findSocket(root: OpenPath, entriesMax: number): Promise<SocketSearch> {
  let entries = 0;
  const search = async (directory: OpenPath, parts: readonly string[]): Promise<SocketSearch> => {
    for await (const entry of directory.entries()) {
      entries += 1;
      if (entries > entriesMax || parts.length > depthMax) return { kind: 'too large' };
      const path = [...parts, String(entry.name)];
      if (entry.isSocket() || entry.isFIFO()) return { kind: 'found', path: path.join('/') };
      if (!entry.isDirectory()) continue;
      await using child = await directory.directory(entry.name).catch(ignoring('ENOENT', 'ENOTDIR'));
      const below = child && (await search(child, path));
      if (below !== undefined && below.kind !== 'none') return below;
    }
    return { kind: 'none' };
  };
  const stats = await root.stat();
  if (stats.isSocket() || stats.isFIFO()) return { kind: 'found', path: '' };
  return stats.isDirectory() ? await search(root, []) : { kind: 'none' };
}
