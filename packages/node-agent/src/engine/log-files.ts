import { type FileHandle, open } from 'node:fs/promises';
import type { World } from '@berth/world';
import { EngineError } from './engine-error.ts';

const chunkBytes = 256 * 1024;
/** A file of 10 MiB can fill in half a second, and four are kept. At this interval no file is missed. */
const scanIntervalMs = 100;
/** The limit of files held open for a slow reader: 500 MiB of disk at 10 MiB each. */
const filesHeldMax = 50;
/** After this many consecutive scans that miss the newest known file, the file counts as lost. */
const failedScansMax = 20;

interface HeldFile {
  readonly handle: FileHandle;
  readonly inode: bigint;
  /** The size when the log was opened, where reading stops. Undefined when following. */
  readonly endOffset: number | undefined;
}

/** A position in a log: a file index (0 is the oldest) and an offset in that file. */
export interface LogPosition {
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
  #scanning: Promise<void> = Promise.resolve();
  #position: LogPosition = { file: 0, offset: 0 };
  #failedScans = 0;

  private constructor(path: string, follow: boolean) {
    this.#path = path;
    this.#follow = follow;
  }

  /** With `follow`, later output is read too. Without a `world`, the caller must call `scan` to find new files. */
  static async open(path: string, { follow, world }: { follow: boolean; world?: World }): Promise<LogFiles> {
    await using opening = new AsyncDisposableStack();
    const log = opening.use(new LogFiles(path, follow));
    await log.#hold();
    opening.move();
    if (follow) log.#timer = world?.timers.every(scanIntervalMs, () => void log.scan());
    return log;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#timer?.[Symbol.dispose]();
    await this.#scanning.catch(() => undefined);
    for (const { handle } of this.#files) await handle.close();
  }

  /** The files there were when the log was opened, the newest first, with their length in bytes then. */
  async *backwards(): AsyncGenerator<{ readonly file: number; readonly handle: FileHandle; readonly bytes: number }> {
    for (const [file, { handle, endOffset }] of [...this.#files.entries()].reverse()) {
      yield { file, handle, bytes: endOffset ?? (await handle.stat()).size };
    }
  }

  /** Where the next read begins. */
  get position(): LogPosition {
    return this.#position;
  }

  /** True if the last scan missed the newest known file, so that there may be a gap before the current files. */
  get hasGap(): boolean {
    return this.#failedScans > 0;
  }

  /** Closes the files before that position, so that their disk space can be freed. */
  async goTo(position: LogPosition): Promise<void> {
    const skipped = this.#files.slice(this.#position.file, position.file);
    this.#position = position;
    for (const { handle } of skipped) await handle.close();
  }

  /** The first bytes of a file that is not read to its end yet; undefined when there is no such file. */
  async head(file: number, bytesMax: number): Promise<Buffer | undefined> {
    const read = await this.#files[file]?.handle.read(Buffer.allocUnsafe(bytesMax), 0, bytesMax, 0);
    return read?.buffer.subarray(0, read.bytesRead);
  }

  /** Scans for new files. Rejects if some were deleted before they were seen, or the reader is too far behind. */
  scan(): Promise<void> {
    this.#scanning = this.#scanning.then(() => this.#hold());
    // The next read reports the error.
    this.#scanning.catch(() => undefined);
    return this.#scanning;
  }

  /** The next bytes, valid until the next call. Undefined if none are available. */
  async read(): Promise<Buffer | undefined> {
    for (;;) {
      await this.#scanning;
      const { file, offset } = this.#position;
      const held = this.#files[file];
      if (held === undefined) return undefined;
      // Check before reading, so that everything written before the rotation is read.
      const isReplaced = file + 1 < this.#files.length;
      const most = Math.min(chunkBytes, (held.endOffset ?? Number.POSITIVE_INFINITY) - offset);
      const { bytesRead } = await held.handle.read(this.#buffer, 0, most, offset);
      if (bytesRead > 0) {
        this.#position = { file, offset: offset + bytesRead };
        return this.#buffer.subarray(0, bytesRead);
      }
      if (!isReplaced) return undefined;
      await held.handle.close();
      this.#position = { file: file + 1, offset: 0 };
    }
  }

  /** Scans from newest to oldest, so that a file renamed during the scan is seen twice and never missed. */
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
    this.#failedScans = isJoined ? 0 : this.#failedScans + 1;
    if (isJoined) this.#files.push(...found);
    else for (const { handle } of found) await handle.close();
    if (this.#failedScans > failedScansMax) throw behind('the log was rotated faster than it could be read');
    if (this.#files.length - this.#position.file > filesHeldMax)
      throw behind(`the reader is ${filesHeldMax} files behind the container's output`);
  }
}

function behind(why: string): EngineError {
  return new EngineError('failed', `reading the log of a container: ${why}`);
}

function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
  return undefined;
}
