import { randomBytes } from 'node:crypto';
import { open, rm, statfs } from 'node:fs/promises';

const chunkBytes = 2 ** 20;
/** The reserve is a hundredth of its file system, up to this size. */
const reserveBytesMax = 32 * 1024 * 1024;

/** A file that holds space in a directory target, because restic must write a lock and an index to delete anything. */
export class SpaceReserve {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  /** Takes as much of its size as is free. Never rejects. */
  async fill(): Promise<void> {
    try {
      await using file = await open(this.#path, 'a', 0o600);
      const { blocks, bsize } = await statfs(this.#path);
      const wanted = Math.min(reserveBytesMax, (blocks * bsize) / 100);
      // Zeros would take no space on a file system that compresses.
      while ((await file.stat()).size < wanted) await file.appendFile(randomBytes(chunkBytes));
    } catch {
      // The next write of restic reports a target that is full or not writable.
    }
  }

  async release(): Promise<void> {
    await rm(this.#path, { force: true });
  }
}
