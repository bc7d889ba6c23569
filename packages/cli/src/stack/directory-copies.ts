import { createHash, type Hash } from 'node:crypto';
import {
  closeSync,
  constants,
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
import { copyRoot, type DirectoryCopy, type ProjectFiles } from '@berth/compose';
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

function namedEntries(given: string, names: readonly string[]): readonly Entry[] {
  const root = realpathSync(given);
  const parents = names.flatMap((name) => [...name.matchAll(/\//g)].map(({ index }) => name.slice(0, index)));
  return [...new Set(['', ...parents, ...names])].sort().map((name) => {
    const path = join(root, name);
    return { name: join(copyRoot, name), path, stats: lstatSync(path) };
  });
}

const totalBytes = (entries: readonly Entry[]): number =>
  entries.reduce((sum, { stats }) => sum + (stats.isFile() ? stats.size : 0), 0);

const digestLength = 16;
const chunkBytes = 1024 * 1024;

type Measurement = Required<ReturnType<NonNullable<ProjectFiles['measure']>>>;

/** The mode in a checkout with this umask. Git keeps only whether the owner may execute a file. */
function checkoutMode(stats: Stats, umask = 0o022): number {
  const isExecutable = stats.isDirectory() || (stats.mode & 0o100) !== 0;
  const bits = stats.isSymbolicLink() ? 0o777 : (isExecutable ? 0o777 : 0o666) & ~umask;
  return (stats.mode & constants.S_IFMT) | bits;
}

/** The size of a file or directory, and a digest of its names and contents. The files are read only when a digest is asked for. */
export function measure(path: string): Measurement {
  const entries = entriesOf(path);
  const known = new Map<string, string>();
  const digestWith = (modeOf: (stats: Stats) => number): string => {
    const key = entries.map(({ stats }) => modeOf(stats)).join();
    const digest = known.get(key) ?? digestOf(entries, modeOf);
    known.set(key, digest);
    return digest;
  };
  return {
    bytes: totalBytes(entries),
    get digest() {
      return digestWith(checkoutMode);
    },
    hadDigest: (digest) =>
      digestWith(({ mode }) => mode) === digest || digestWith((stats) => checkoutMode(stats, 0o002)) === digest,
    files: entries
      .filter(({ stats }) => !stats.isDirectory())
      .map((entry) => ({
        // macOS may list a name in its decomposed form.
        name: entry.name.slice(copyRoot.length + 1).normalize(),
        bytes: totalBytes([entry]),
        digestOf: (sampleBytes) => sampleDigest(entry, sampleBytes),
      })),
  };
}

function digestOf(entries: readonly Entry[], modeOf: (stats: Stats) => number): string {
  const hash = createHash('sha256');
  for (const { name, path, stats } of entries) {
    hash.update(
      JSON.stringify([name, modeOf(stats), stats.isFile() && stats.size, stats.isSymbolicLink() && readlinkSync(path)]),
    );
    if (stats.isFile()) addBytes(hash, path, 0, stats.size);
  }
  return hash.digest('hex').slice(0, digestLength);
}

function sampleDigest({ path, stats }: Entry, sampleBytes: number): string {
  const hash = createHash('sha256');
  const half = Math.floor(sampleBytes / 2);
  if (stats.isSymbolicLink()) hash.update(readlinkSync(path));
  else if (stats.size <= sampleBytes) addBytes(hash, path, 0, stats.size);
  else for (const start of [0, stats.size - half]) addBytes(hash, path, start, start + half);
  return hash.digest('hex').slice(0, digestLength);
}

export function fileDigest(path: string, bytes: number): string {
  const hash = createHash('sha256');
  addBytes(hash, path, 0, bytes);
  return hash.digest('hex').slice(0, digestLength);
}

function addBytes(hash: Hash, path: string, start: number, end: number): void {
  const chunk = Buffer.allocUnsafe(Math.min(chunkBytes, end - start));
  const file = openSync(path, 'r');
  try {
    for (let position = start, count = 1; position < end && count > 0; position += count) {
      count = readSync(file, chunk, 0, Math.min(chunk.length, end - position), position);
      hash.update(chunk.subarray(0, count));
    }
  } finally {
    closeSync(file);
  }
}

/** A path that the user may not look at counts as present. */
export function realPath(path: string): string | undefined {
  try {
    return realpathSync(path);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT' ? undefined : path;
  }
}

/** The files as the content of an image. A writable copy keeps their owners and modes. */
export function outgoingCopy({ image, isReadOnly = false, names, path }: Omit<DirectoryCopy, 'origin'>): OutgoingImage {
  const entries = names === undefined || names.includes('') ? entriesOf(path) : namedEntries(path, names);
  const attributesOf = (stats: Stats): Attributes =>
    isReadOnly ? { mode: checkoutMode(stats), uid: 0, gid: 0 } : stats;
  return {
    name: image,
    sizeBytes: totalBytes(entries),
    content: 'files',
    open: () => archiveOf(entries, attributesOf),
  };
}

type Attributes = Pick<Stats, 'mode' | 'uid' | 'gid'>;

function archiveOf(entries: readonly Entry[], attributesOf: (stats: Stats) => Attributes): Readable {
  const archive = pack();
  const addAll = async (): Promise<void> => {
    for (const { name, path, stats } of entries) {
      const { gid, mode, uid } = attributesOf(stats);
      const header = { name, mode: mode & 0o7777, mtime: stats.mtime, uid, gid };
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
