import { type FileHandle, open, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { LevelFormatError } from './byte-cursor.ts';
import { checkJournal } from './journal-check.ts';
import { type LevelInventory, readManifest } from './manifest.ts';

interface PinnedFile {
  readonly name: string;
  /** The length when the file was opened. A journal may have grown since, but its prefix does not change. */
  readonly bytes: number;
  readonly source: FileHandle | Uint8Array;
}

/** LevelDB can compact at any time, so the opened files may not match the manifest that is read afterwards. */
const attemptsMax = 20;
const pieceBytes = 512 * 1024;
const fileName = /^(\d+)\.(log|ldb|sst)$/;

/**
 * A point-in-time view of the files of a running LevelDB. Tables are immutable and journals only grow, so holding them
 * open is enough: a file that LevelDB deletes stays readable until it is closed here.
 */
export class PinnedLevelFiles {
  readonly #files: readonly PinnedFile[];

  private constructor(files: readonly PinnedFile[]) {
    this.#files = files;
  }

  /**
   * Includes all completed writes. Concurrent batches may be included, in order and never partially. Throws if no
   * consistent view could be taken: too many open files, or continuous compactions.
   */
  static async open(directory: string): Promise<PinnedLevelFiles> {
    const held = new Map<string, FileHandle>();
    try {
      for (let attempt = 0; attempt < attemptsMax; attempt++) {
        const files = await hold(directory, held);
        if (files !== undefined) return new PinnedLevelFiles(files);
      }
      throw new LevelFormatError(`the files of ${directory} change too quickly to take a consistent view`);
    } catch (error) {
      for (const handle of held.values()) await handle.close();
      throw error;
    }
  }

  /**
   * Yields each file's content in pieces, with the file name, in a deterministic order. `CURRENT`, which makes the
   * files a database, comes last. A piece is valid until the next one is requested.
   */
  async *pieces(): AsyncGenerator<readonly [name: string, bytes: Uint8Array], void, undefined> {
    const buffer = Buffer.allocUnsafeSlow(pieceBytes);
    for (const { name, bytes, source } of this.#files) {
      for (let at = 0; at < bytes || at === 0; at += pieceBytes) {
        const length = Math.min(pieceBytes, bytes - at);
        if (source instanceof Uint8Array) yield [name, source.subarray(at, at + length)];
        else yield [name, await read(source, at, buffer.subarray(0, length))];
      }
    }
  }

  async close(): Promise<void> {
    for (const { source } of this.#files) if (!(source instanceof Uint8Array)) await source.close();
  }
}

/**
 * Returns undefined if the files changed while they were being opened; opened files stay in `held` for the next
 * attempt. Journal lengths are taken before the manifest is read, because later writes may go to a journal that is not
 * held. Table lengths are taken afterwards, because a table that is not yet in the manifest may be incomplete.
 */
async function hold(directory: string, held: Map<string, FileHandle>): Promise<PinnedFile[] | undefined> {
  for (const name of await readdir(directory))
    if (fileName.test(name) && !held.has(name)) await holdFile(directory, name, held);
  const journals = await measured(held, (name) => name.endsWith('.log'));
  const current = await readFile(join(directory, 'CURRENT'));
  const manifestName = current.toString().trim();
  const manifest = await readFile(join(directory, manifestName));
  if (checkJournal(manifest, manifestName).kind !== 'whole') return undefined;
  const inventory = readManifest(manifest);
  if (!isComplete(held, inventory)) return undefined;
  const tables = await measured(held, (name) => !name.endsWith('.log') && counts(name, inventory));
  for (const [name, handle] of held) if (!counts(name, inventory)) await handle.close();
  return [
    { name: manifestName, bytes: manifest.length, source: manifest },
    ...journals.filter(({ name }) => counts(name, inventory)),
    ...tables,
    { name: 'CURRENT', bytes: current.length, source: current },
  ];
}

async function measured(
  held: ReadonlyMap<string, FileHandle>,
  wanted: (name: string) => boolean,
): Promise<PinnedFile[]> {
  const files: PinnedFile[] = [];
  for (const [name, source] of held) if (wanted(name)) files.push({ name, bytes: (await source.stat()).size, source });
  return files;
}

/** Opens a file, unless it has already been deleted. */
async function holdFile(directory: string, name: string, held: Map<string, FileHandle>): Promise<void> {
  try {
    held.set(name, await open(join(directory, name), 'r'));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
}

function isComplete(held: ReadonlyMap<string, unknown>, { tables, firstJournal }: LevelInventory): boolean {
  const numbers = new Set([...held.keys()].map((name) => Number.parseInt(name, 10)));
  return numbers.has(firstJournal) && [...tables].every((table) => numbers.has(table));
}

function counts(name: string, { tables, firstJournal }: LevelInventory): boolean {
  const number = Number.parseInt(name, 10);
  return name.endsWith('.log') ? number >= firstJournal : tables.has(number);
}

async function read(handle: FileHandle, at: number, into: Uint8Array): Promise<Uint8Array> {
  let filled = 0;
  while (filled < into.length) {
    const { bytesRead } = await handle.read(into, filled, into.length - filled, at + filled);
    if (bytesRead === 0) throw new LevelFormatError(`a file ends at ${at + filled}, but had ${at + into.length} bytes`);
    filled += bytesRead;
  }
  return into;
}
