import { type FileHandle, open } from 'node:fs/promises';
import type { World } from '@berth/world';
import { EngineError } from './engine-error.ts';

const chunkBytes = 256 * 1024;
/** A file of 10 MiB may be filled in half a second, and four of them are kept: this often nothing is missed. */
const lookEveryMs = 100;
/** So many files are kept from vanishing for a reader who is behind: 500 MiB of disk at 10 MiB each. */
const filesHeldMax = 50;
/** Looks in a row that did not find the newest known file again, before it counts as lost. */
const looksInVainMax = 20;

interface HeldFile {
  readonly handle: FileHandle;
  readonly inode: bigint;
  /** How far it is read; beyond it is what came after the reader did. Undefined while it may grow. */
  readonly endOffset: number | undefined;
}

/** A place in a log: one of its files, the oldest being 0, and an offset there. */
export interface LogPlace {
  readonly file: number;
  readonly offset: number;
}

/**
 * A log that is rotated while it is read (`NAME`, `NAME.1`, `NAME.2`, the newest first). Each file is held open from the moment it is seen, so
 * it can be read to its end however slow the reader is and whatever became of its name.
 */
export class LogFiles implements AsyncDisposable {
  readonly #path: string;
  readonly #follow: boolean;
  readonly #files: HeldFile[] = [];
  readonly #buffer = Buffer.allocUnsafe(chunkBytes);
  #timer: Disposable | undefined;
  #looking: Promise<void> = Promise.resolve();
  #place: LogPlace = { file: 0, offset: 0 };
  #looksInVain = 0;

  private constructor(path: string, follow: boolean) {
    this.#path = path;
    this.#follow = follow;
  }

  /** With `follow` what is written from now on is read as well. Without a `world`, the caller has to `look` for new files itself. */
  static async open(path: string, { follow, world }: { follow: boolean; world?: World }): Promise<LogFiles> {
    const log = new LogFiles(path, follow);
    await log.#hold();
    if (follow) log.#timer = world?.timers.every(lookEveryMs, () => void log.look());
    return log;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#timer?.[Symbol.dispose]();
    await this.#looking.catch(() => undefined);
    for (const { handle } of this.#files) await handle.close();
  }

  /** The files there were when the log was opened, the newest first, with their length in bytes then. */
  async *backwards(): AsyncGenerator<{ readonly file: number; readonly handle: FileHandle; readonly bytes: number }> {
    for (const [file, { handle, endOffset }] of [...this.#files.entries()].reverse()) {
      yield { file, handle, bytes: endOffset ?? (await handle.stat()).size };
    }
  }

  /** Where the next read begins. */
  get place(): LogPlace {
    return this.#place;
  }

  /** True when the last look did not find the newest known file again: files may be missing between it and the present ones. */
  get hasGap(): boolean {
    return this.#looksInVain > 0;
  }

  /** The files before that place are closed, so that the disk can free them. */
  async goTo(place: LogPlace): Promise<void> {
    const skipped = this.#files.slice(this.#place.file, place.file);
    this.#place = place;
    for (const { handle } of skipped) await handle.close();
  }

  /** The first bytes of a file that is not read to its end yet; undefined when there is no such file. */
  async head(file: number, bytesMax: number): Promise<Buffer | undefined> {
    const read = await this.#files[file]?.handle.read(Buffer.allocUnsafe(bytesMax), 0, bytesMax, 0);
    return read?.buffer.subarray(0, read.bytesRead);
  }

  /** Looks for files that are new. Rejects when some were gone before they were seen, or the reader is too far behind. */
  look(): Promise<void> {
    this.#looking = this.#looking.then(() => this.#hold());
    // Whoever reads next is told.
    this.#looking.catch(() => undefined);
    return this.#looking;
  }

  /** The next bytes, good until the next call; undefined when there are none yet, or any more. */
  async read(): Promise<Buffer | undefined> {
    for (;;) {
      await this.#looking;
      const { file, offset } = this.#place;
      const held = this.#files[file];
      if (held === undefined) return undefined;
      // Asked before reading: what was written until it was replaced is then sure to be read.
      const isReplaced = file + 1 < this.#files.length;
      const most = Math.min(chunkBytes, (held.endOffset ?? Number.POSITIVE_INFINITY) - offset);
      const { bytesRead } = await held.handle.read(this.#buffer, 0, most, offset);
      if (bytesRead > 0) {
        this.#place = { file, offset: offset + bytesRead };
        return this.#buffer.subarray(0, bytesRead);
      }
      if (!isReplaced) return undefined;
      await held.handle.close();
      this.#place = { file: file + 1, offset: 0 };
    }
  }

  /** From the newest towards the oldest: a file that is renamed meanwhile is then met twice, never missed. */
  async #hold(): Promise<void> {
    const newest = this.#files.at(-1);
    const found: HeldFile[] = [];
    let isJoined = newest === undefined;
    // While files are renamed there may be one gap between their numbers.
    for (let number = 0, gap = 0; gap < 2; number += 1) {
      const handle = await open(number === 0 ? this.#path : `${this.#path}.${number}`, 'r').catch(ignoreMissing);
      gap = handle === undefined ? gap + 1 : 0;
      if (handle === undefined) continue;
      const { ino: inode, size } = await handle.stat({ bigint: true });
      isJoined ||= inode === newest?.inode;
      if (inode === newest?.inode || inode === found[0]?.inode) await handle.close();
      else found.unshift({ handle, inode, endOffset: this.#follow ? undefined : Number(size) });
      if (newest !== undefined && isJoined) break;
    }
    this.#looksInVain = isJoined ? 0 : this.#looksInVain + 1;
    if (isJoined) this.#files.push(...found);
    else for (const { handle } of found) await handle.close();
    if (this.#looksInVain > looksInVainMax) throw behind('the log was rotated faster than it could be looked at');
    if (this.#files.length - this.#place.file > filesHeldMax)
      throw behind(`the reader is ${filesHeldMax} files behind the program that writes`);
  }
}

function behind(why: string): EngineError {
  return new EngineError('failed', `reading the log of a container: ${why}`);
}

function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
  return undefined;
}
