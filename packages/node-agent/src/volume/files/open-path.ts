import { constants, type Dirent, type Stats } from 'node:fs';
import {
  chmod,
  chown,
  type FileHandle,
  link,
  mkdir,
  open,
  opendir,
  readFile,
  readlink,
  rename,
  rmdir,
  statfs,
  symlink,
  unlink,
  utimes,
} from 'node:fs/promises';

/** O_PATH of Linux (fcntl.h), which Node does not export. It opens any kind of file without reading it. */
const pathOnly = 0o10000000;
const { O_APPEND, O_CREAT, O_DIRECTORY, O_EXCL, O_NOFOLLOW, O_RDWR, O_WRONLY } = constants;
const namesPerBatch = 64;

export type { FileHandle, Stats };

/** One component of a path. Names that are read from a directory are bytes, because they need not be UTF-8. */
export type EntryName = string | Buffer;

/**
 * An open file or directory. This is the only way in which the agent works inside a directory that a pod can write.
 *
 * Every method acts on the open descriptor or on one name directly inside it, and none follows a symbolic link. A pod
 * that replaces a directory with a link therefore cannot redirect an operation. Node has no `openat`, so the descriptor
 * is addressed through `/proc/self/fd`.
 */
export class OpenPath implements AsyncDisposable {
  readonly #handle: FileHandle;
  readonly #onProgress: () => void;

  private constructor(handle: FileHandle, onProgress: () => void) {
    this.#handle = handle;
    this.#onProgress = onProgress;
  }

  /**
   * Opens a path that no pod can change, such as the root of a volume; links in it are followed. `onProgress` is called
   * for each operation below it.
   */
  static async trusted(path: string, onProgress: () => void = () => {}): Promise<OpenPath> {
    return new OpenPath(await open(path, pathOnly), onProgress);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#handle.close();
  }

  /** Refers to this file from another process, for as long as it is open. */
  get pathForOtherProcess(): string {
    return `/proc/${process.pid}/fd/${this.#handle.fd}`;
  }

  duplicate(): Promise<OpenPath> {
    return OpenPath.trusted(this.#self(), this.#onProgress);
  }

  stat(): Promise<Stats> {
    return this.#handle.stat();
  }

  /** Resolves when the file system has responded. Unlike `stat`, this bypasses the cache of a network file system. */
  async contactFileSystem(): Promise<void> {
    await statfs(this.#self()).catch(() => undefined);
  }

  /** Differs between two mounts, even of one file system. */
  async mountId(): Promise<string | undefined> {
    return /^mnt_id:\s*(\d+)$/m.exec(await readFile(`/proc/self/fdinfo/${this.#handle.fd}`, 'utf8'))?.[1];
  }

  chown(uid: number, gid: number): Promise<void> {
    return chown(this.#self(), uid, gid);
  }

  chmod(mode: number): Promise<void> {
    return chmod(this.#self(), mode & 0o7777);
  }

  setTime(time: Date): Promise<void> {
    return utimes(this.#self(), time, time);
  }

  /** Opens an entry of any kind; a link is opened as the link itself. Undefined when there is none. */
  async entry(name: EntryName): Promise<OpenPath | undefined> {
    const handle = await open(this.#child(name), pathOnly | O_NOFOLLOW).catch(ignoring('ENOENT'));
    return handle === undefined ? undefined : new OpenPath(handle, this.#onProgress);
  }

  /** Rejects with `ENOTDIR` when the entry is a link or a file. */
  async directory(name: EntryName): Promise<OpenPath> {
    return new OpenPath(await open(this.#child(name), pathOnly | O_NOFOLLOW | O_DIRECTORY), this.#onProgress);
  }

  /** The names in this directory, each with the type that its entry had when it was read. */
  async *entries(): AsyncGenerator<Dirent<EntryName>> {
    // Node accepts this encoding here, although its type declarations do not list it.
    const options = { encoding: 'buffer' as BufferEncoding, bufferSize: namesPerBatch };
    for await (const entry of await opendir(this.#self(), options)) {
      this.#onProgress();
      yield entry;
    }
  }

  /** The names in this directory, in small batches, so that a huge directory takes little memory. */
  async *nameBatches(): AsyncGenerator<readonly Buffer[]> {
    let batch: Buffer[] = [];
    for await (const { name } of this.entries()) {
      if (batch.push(Buffer.from(name)) < namesPerBatch) continue;
      yield batch;
      batch = [];
    }
    if (batch.length > 0) yield batch;
  }

  async names(): Promise<readonly Buffer[]> {
    const names: Buffer[] = [];
    for await (const batch of this.nameBatches()) names.push(...batch);
    return names;
  }

  /** False when the name exists already. */
  makeDirectory(name: EntryName, mode: number): Promise<boolean> {
    return succeeds(mkdir(this.#child(name), mode), 'EEXIST');
  }

  /** Creates a new file that only its owner can read. Rejects with `EEXIST` when the name exists already. */
  async createFile(name: EntryName, content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<OpenPath> {
    const handle = await open(this.#child(name), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW, 0o600);
    try {
      for await (const bytes of content) {
        await handle.writeFile(bytes);
        this.#onProgress();
      }
    } catch (error) {
      await handle.close();
      throw error;
    }
    return new OpenPath(handle, this.#onProgress);
  }

  /** Opens a regular file for reading and appending, and creates it if it is missing. Rejects when the entry is anything else. */
  async appendTo(name: EntryName, mode: number): Promise<FileHandle> {
    await using existing = await this.entry(name);
    if (existing === undefined) return await open(this.#child(name), O_RDWR | O_APPEND | O_CREAT | O_EXCL, mode);
    if (!(await existing.stat()).isFile()) throw new Error(`${JSON.stringify(String(name))} is not a regular file`);
    return await open(existing.#self(), O_RDWR | O_APPEND);
  }

  /** Opens a regular file with these flags of open(2). Never opens a pipe or a device. */
  async openFile(flags: number): Promise<FileHandle> {
    if (!(await this.stat()).isFile()) throw new Error('expected a regular file');
    return await open(this.#self(), flags);
  }

  /** Rejects with the end of a sentence about the file. Never opens a pipe or a device. */
  async readText(bytesMax: number): Promise<string> {
    const stats = await this.stat();
    if (!stats.isFile()) throw new Error('is not a regular file');
    if (stats.size > bytesMax) throw new Error(`has ${stats.size} bytes, and the limit is ${bytesMax}`);
    await using file = await open(this.#self(), constants.O_RDONLY | constants.O_NONBLOCK);
    const { buffer, bytesRead } = await file.read(Buffer.alloc(stats.size));
    return buffer.toString('utf8', 0, bytesRead);
  }

  /** The content of a regular file. Never opens a pipe or a device. */
  async *chunks(): AsyncGenerator<Buffer> {
    await using file = await this.openFile(constants.O_RDONLY);
    for await (const chunk of file.createReadStream({ autoClose: false })) {
      this.#onProgress();
      yield chunk;
    }
  }

  /** For a file that `createFile` has returned. */
  sync(): Promise<void> {
    return this.#handle.sync();
  }

  createSymbolicLink(name: EntryName, target: string): Promise<void> {
    return symlink(target, this.#child(name));
  }

  /** If `existing` is a symbolic link, the new name refers to that link (link(2)). */
  createHardLink(name: EntryName, from: OpenPath, existing: EntryName): Promise<void> {
    return link(from.#child(existing), this.#child(name));
  }

  /** Undefined when the entry is missing or is not a symbolic link. */
  linkTarget(name: EntryName): Promise<string | undefined> {
    return readlink(this.#child(name)).catch(ignoring('ENOENT', 'EINVAL'));
  }

  move(name: EntryName, to: OpenPath, newName: EntryName = name): Promise<void> {
    return rename(this.#child(name), to.#child(newName));
  }

  /** Removes anything but a directory. False when the entry is a directory. */
  unlink(name: EntryName): Promise<boolean> {
    return succeeds(unlink(this.#child(name)).catch(ignoring('ENOENT')), 'EISDIR');
  }

  /** False when the directory is not empty. */
  removeEmptyDirectory(name: EntryName): Promise<boolean> {
    return succeeds(rmdir(this.#child(name)).catch(ignoring('ENOENT')), 'ENOTEMPTY');
  }

  #self(): string {
    this.#onProgress();
    return `/proc/self/fd/${this.#handle.fd}`;
  }

  #child(name: EntryName): Buffer {
    if (['', '.', '..'].includes(String(name)) || name.includes('/'))
      throw new Error(`expected the name of a directory entry, found ${JSON.stringify(String(name))}`);
    return Buffer.concat([Buffer.from(`${this.#self()}/`), Buffer.from(name)]);
  }
}

export function partsOf(path: string): string[] {
  return path.split('/').filter((part) => part !== '' && part !== '.');
}

/** For `catch`: turns errors with these codes into undefined, and throws all others again. */
export function ignoring(...codes: readonly string[]): (error: unknown) => undefined {
  return (error) => {
    if (!codes.includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  };
}

async function succeeds(call: Promise<unknown>, failureCode: string): Promise<boolean> {
  return (await call.then(() => true, ignoring(failureCode))) ?? false;
}

/**
 * As `Promise.all`, but waits for every call before it rejects. A descriptor must stay open while a call uses it:
 * once it is closed, its number may refer to another directory.
 */
export async function allSettled<T>(calls: readonly Promise<T>[]): Promise<readonly T[]> {
  await Promise.allSettled(calls);
  return await Promise.all(calls);
}
