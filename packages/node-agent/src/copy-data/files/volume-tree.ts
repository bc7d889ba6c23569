// Reads a volume whose pods keep running. They can replace any entry with a link or a device at any time, so every step
// goes through the descriptor of its directory, and follows no link. A path has one character for each of its bytes.
import { createHash } from 'node:crypto';
import {
  closeSync,
  constants,
  copyFileSync,
  fstatSync,
  lstatSync,
  opendirSync,
  openSync,
  readlinkSync,
  readSync,
  type Stats,
} from 'node:fs';

/** O_PATH of Linux. It opens no device, and does not wait for a pipe. */
const pathOnly = 0o10000000;
const chunk = Buffer.allocUnsafe(2 ** 20);
const sqliteHeader = 'SQLite format 3\0';

const below = (descriptor: number, name = '.'): Buffer => Buffer.from(`/proc/self/fd/${descriptor}/${name}`, 'latin1');
export const textOfPath = (path: string): string => Buffer.from(path, 'latin1').toString();
export const pathOfText = (text: string): string => Buffer.from(text).toString('latin1');

/** Undefined if the entry has vanished, or has become something else. */
function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (['ENOENT', 'ENOTDIR', 'ELOOP', 'EINVAL'].includes((error as NodeJS.ErrnoException).code ?? ''))
      return undefined;
    throw error;
  }
}

export class VolumeTree implements Disposable {
  readonly #root: number;

  constructor(path: string) {
    this.#root = openSync(path, pathOnly | constants.O_DIRECTORY);
  }

  [Symbol.dispose](): void {
    closeSync(this.#root);
  }

  /** Calls `visit` for each file and link. It leaves out the paths for which `isSkipped` is true. */
  walk(visit: (path: string, facts: Stats) => void, isSkipped: (path: string) => boolean = () => false): void {
    const descend = (directory: number, prefix: string): void => {
      using entries = unlessGone(() => opendirSync(below(directory), { encoding: 'latin1', bufferSize: 512 }));
      for (let entry = entries?.readSync(); entry; entry = entries?.readSync()) {
        const [path, place] = [prefix + entry.name, below(directory, entry.name)];
        const facts = isSkipped(path) ? undefined : lstatSync(place, { throwIfNoEntry: false });
        if (facts?.isFile() || facts?.isSymbolicLink()) visit(path, facts);
        if (facts?.isDirectory()) opened(place, constants.O_DIRECTORY, (inner) => descend(inner, `${path}/`));
      }
    };
    if (!isSkipped('')) descend(this.#root, '');
  }

  facts(path: string): Stats | undefined {
    return this.#atEntry(path, (place) => lstatSync(place, { throwIfNoEntry: false }));
  }

  /** Of the first `bytes` of a file, or of the whole target of a link. */
  digest(path: string, bytes: number): string | undefined {
    const hash = createHash('sha256');
    const ofFile = this.#reading(path, (file) => {
      for (let left = bytes, count = 1; left > 0 && count > 0; left -= count) {
        count = readSync(file, chunk, 0, Math.min(left, chunk.length), null);
        hash.update(chunk.subarray(0, count));
      }
      return hash.digest('base64');
    });
    return ofFile ?? this.#atEntry(path, (place) => unlessGone(() => `link ${readlinkSync(place, 'latin1')}`));
  }

  isSqlite(path: string): boolean {
    const start = this.#reading(path, (file) => chunk.toString('latin1', 0, readSync(file, chunk, 0, 16, 0)));
    return start === sqliteHeader;
  }

  /** False if there is no such file. */
  clone(path: string, to: string): boolean {
    const copy = (source: string): true => {
      copyFileSync(source, to, constants.COPYFILE_FICLONE);
      return true;
    };
    return this.#atFile(path, copy) ?? false;
  }

  #reading<T>(path: string, read: (file: number) => T): T | undefined {
    return this.#atFile(path, (source) => {
      const file = openSync(source, constants.O_RDONLY);
      try {
        return read(file);
      } finally {
        closeSync(file);
      }
    });
  }

  /** `use` gets a path that leads to the regular file, whatever happens to its name. */
  #atFile<T>(path: string, use: (source: string) => T): T | undefined {
    return this.#atEntry(path, (place) =>
      opened(place, 0, (entry) => (fstatSync(entry).isFile() ? use(`/proc/self/fd/${entry}`) : undefined)),
    );
  }

  #atEntry<T>(path: string, use: (place: Buffer) => T | undefined): T | undefined {
    const step = (directory: number, [name = '', ...rest]: readonly string[]): T | undefined =>
      rest.length === 0
        ? use(below(directory, name))
        : opened(below(directory, name), constants.O_DIRECTORY, (inner) => step(inner, rest));
    return path.split('/').includes('..') ? undefined : step(this.#root, path.split('/'));
  }
}

function opened<T>(place: Buffer, flags: number, use: (descriptor: number) => T): T | undefined {
  const descriptor = unlessGone(() => openSync(place, pathOnly | constants.O_NOFOLLOW | flags));
  if (descriptor === undefined) return undefined;
  try {
    return use(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
