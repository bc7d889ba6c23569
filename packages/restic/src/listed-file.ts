import { type BackupFile, formatTime } from '@berth/api';

const types: Readonly<Record<string, BackupFile['type']>> = { dir: 'directory', file: 'file', symlink: 'link' };

/** Reads a line of `restic ls --json`. Undefined if it describes no file. */
export function listedFile(line: string): BackupFile | undefined {
  try {
    const node = JSON.parse(line) as { mode?: number; mtime: string; path?: string; size?: number; type: string };
    const { mode, mtime, path, size = 0 } = node;
    if (path === undefined) return undefined;
    const type = types[node.type] ?? 'other';
    const timeMs = Date.parse(mtime);
    return {
      path,
      type,
      ...(type === 'file' && { bytes: size }),
      ...(Number.isFinite(timeMs) && { modifiedAt: formatTime(timeMs) }),
      ...(mode !== undefined && { mode: mode & 0o777 }),
    };
  } catch {
    return undefined;
  }
}
