import { createHash } from 'node:crypto';
import {
  closeSync,
  createReadStream,
  lstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  realpathSync,
  type Stats,
} from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { copyRoot, type DirectoryCopy } from '@berth/compose';
import { pack } from 'tar-stream';
import type { OutgoingImage } from '../image/image-transfer.ts';

interface Entry {
  /** The path in the archive. */
  readonly name: string;
  readonly path: string;
  readonly stats: Stats;
}

/** Directories, files and symbolic links, in a fixed order. A single file is called `file`, as in a ConfigMap. */
function entriesOf(given: string): readonly Entry[] {
  const below = (path: string, name: string): readonly Entry[] => {
    const stats = lstatSync(path);
    if (!stats.isDirectory()) return stats.isFile() || stats.isSymbolicLink() ? [{ name, path, stats }] : [];
    const children = readdirSync(path).sort();
    return [{ name, path, stats }, ...children.flatMap((child) => below(join(path, child), `${name}/${child}`))];
  };
  const root = realpathSync(given);
  return below(root, lstatSync(root).isFile() ? `${copyRoot}/file` : copyRoot);
}

const totalBytes = (entries: readonly Entry[]): number =>
  entries.reduce((sum, { stats }) => sum + (stats.isFile() ? stats.size : 0), 0);

const digestLength = 16;
const chunkBytes = 1024 * 1024;

/** The size of a file or directory, and a digest of its names, modes and contents. The files are read only when the digest is asked for. */
export function measure(path: string): { readonly bytes: number; readonly digest: string } {
  const entries = entriesOf(path);
  let known: string | undefined;
  return {
    bytes: totalBytes(entries),
    get digest() {
      if (known !== undefined) return known;
      const hash = createHash('sha256');
      const chunk = Buffer.alloc(chunkBytes);
      for (const { name, path: own, stats } of entries) {
        hash.update(
          JSON.stringify([name, stats.mode, stats.isFile() && stats.size, stats.isSymbolicLink() && readlinkSync(own)]),
        );
        if (!stats.isFile()) continue;
        const file = openSync(own, 'r');
        try {
          for (let count = readSync(file, chunk); count > 0; count = readSync(file, chunk))
            hash.update(chunk.subarray(0, count));
        } finally {
          closeSync(file);
        }
      }
      known = hash.digest('hex').slice(0, digestLength);
      return known;
    },
  };
}

/** The files as the content of an image, with their owners and modes. */
export function outgoingCopy({ image, path }: Omit<DirectoryCopy, 'origin'>): OutgoingImage {
  const entries = entriesOf(path);
  return { name: image, sizeBytes: totalBytes(entries), content: 'files', open: () => archiveOf(entries) };
}

function archiveOf(entries: readonly Entry[]): Readable {
  const archive = pack();
  const addAll = async (): Promise<void> => {
    for (const { name, path, stats } of entries) {
      const header = { name, mode: stats.mode & 0o7777, mtime: stats.mtime, uid: stats.uid, gid: stats.gid };
      if (stats.isDirectory()) archive.entry({ ...header, type: 'directory' });
      else if (stats.isSymbolicLink()) archive.entry({ ...header, type: 'symlink', linkname: readlinkSync(path) });
      // If a file changes size while it is read, the archive fails.
      else await pipeline(createReadStream(path), archive.entry({ ...header, size: stats.size }));
    }
    archive.finalize();
  };
  addAll().catch((error: Error) => archive.destroy(error));
  return Readable.from(archive);
}
