import type { Clock } from '@berth/world';
import { type FileHandle, ignoring, type OpenPath } from '../volume/files/open-path.ts';
import { timeLength } from './cri-format.ts';

export interface RotationLimits {
  /** A file of this size is rotated. */
  readonly fileBytes: number;
  /** Rotated files are kept up to the size of this many full files, less the current one. */
  readonly files: number;
}

/** The kubelet's defaults. */
export const rotationLimits: RotationLimits = { fileBytes: 10 * 1024 * 1024, files: 5 };

/** A shipper has to notice each file under its first name. So a file stays this long, unless it reaches the size of all files together. */
const fileLifeMsMin = 10_000;
export const logFileMode = 0o640;
/** Longer than any line: the engine splits lines at 16 KiB. */
const tailBytes = 64 * 1024;

/** The CRI log file of one container run, which is rotated by renaming, as the kubelet does. It is never truncated. */
export class RotatedFile implements AsyncDisposable {
  readonly #directory: OpenPath;
  readonly #name: string;
  readonly #limits: RotationLimits;
  readonly #clock: Clock;
  #handle: FileHandle | undefined;
  #openedMs = 0;

  /** Closes the directory when it is disposed of. */
  constructor(directory: OpenPath, name: string, limits: RotationLimits, clock: Clock) {
    this.#directory = directory;
    this.#name = name;
    this.#limits = limits;
    this.#clock = clock;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#handle?.close();
    await this.#directory[Symbol.asyncDispose]();
  }

  /** Creates the file if it is missing. Rejects if another process removed it while it was open. */
  async size(): Promise<number> {
    const { nlink, size } = await (await this.#open()).stat();
    if (nlink === 0) throw new Error(`${this.#name} was removed`);
    return size;
  }

  async append(text: Uint8Array): Promise<void> {
    await (await this.#open()).writeFile(text);
  }

  /** Terminates an incomplete last line. Returns the timestamp of the last line, or '' if there is none. */
  async finishLastLine(): Promise<string> {
    const size = await this.size();
    const length = Math.min(size, tailBytes);
    const { buffer } = await (await this.#open()).read(Buffer.alloc(length), 0, length, size - length);
    const lines = buffer.toString('latin1').split('\n');
    if (lines.pop() !== '') await this.append(Buffer.from('\n'));
    return /^\d{4}-\S+Z /.test(lines.at(-1) ?? '') ? (lines.at(-1) ?? '').slice(0, timeLength) : '';
  }

  /** The name that the file should get now; undefined while it is not due. Names sort in the order of rotation, even if the clock goes back. */
  async dueRotation(size: number): Promise<string | undefined> {
    const { fileBytes, files } = this.#limits;
    const isOldEnough = this.#clock.monotonicMs() - this.#openedMs >= fileLifeMsMin;
    if (size < (isOldEnough ? fileBytes : fileBytes * files)) return undefined;
    const newest = (await this.#rotatedNames()).at(-1)?.slice(-15) ?? '';
    const newestMs = Date.parse(newest.replace(/^(....)(..)(..)-(..)(..)(..)$/, '$1-$2-$3T$4:$5:$6Z')) || 0;
    const time = new Date(Math.max(this.#clock.wallMs(), newestMs + 1000)).toISOString();
    return `${this.#name}.${time.slice(0, 19).replaceAll(/[-:]/g, '').replace('T', '-')}`;
  }

  /** Renames the file unless that was done before, creates the next one, and removes the oldest files beyond the limit. */
  async rotate(name: string): Promise<void> {
    await this.#handle?.close();
    this.#handle = undefined;
    if (!(await this.#rotatedNames()).includes(name))
      await this.#directory.move(this.#name, this.#directory, name).catch(ignoring('ENOENT'));
    await this.#open();
    const { fileBytes, files } = this.#limits;
    let keptBytes = 0;
    for (const rotated of (await this.#rotatedNames()).toReversed()) {
      await using file = await this.#directory.entry(rotated);
      if (keptBytes >= fileBytes * (files - 1)) await this.#directory.unlink(rotated);
      keptBytes += (await file?.stat())?.size ?? 0;
    }
  }

  /** Oldest first. */
  async #rotatedNames(): Promise<readonly string[]> {
    const names = (await this.#directory.names()).map(String);
    return names.filter((name) => name.startsWith(`${this.#name}.`) && /\.log\.\d{8}-\d{6}$/.test(name)).sort();
  }

  async #open(): Promise<FileHandle> {
    if (this.#handle === undefined) {
      this.#handle = await this.#directory.appendTo(this.#name, logFileMode);
      this.#openedMs = this.#clock.monotonicMs();
    }
    return this.#handle;
  }
}
