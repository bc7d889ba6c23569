import { type Disk, type DiskFile, realDisk } from '../host/disk.ts';
import { SnapshotError } from './snapshot-format.ts';

const pieceBytes = 1024 * 1024;

/** A file that is still being written. The writer reports how much of it can be read. */
export class GrowingFile {
  readonly #path: string;
  readonly #disk: Disk;
  #bytes = 0;
  #state: 'growing' | 'complete' | 'abandoned' = 'growing';
  #changed: PromiseWithResolvers<void> = Promise.withResolvers<void>();

  constructor(path: string, disk: Disk = realDisk) {
    this.#disk = disk;
    this.#path = path;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The first `bytes` can be read. */
  grown(bytes: number): void {
    this.#bytes = bytes;
    this.#notify();
  }

  /** Nothing more will come. */
  complete(bytes: number): void {
    if (this.#state === 'growing') this.#state = 'complete';
    this.grown(bytes);
  }

  /** Makes the reader stop with an error. */
  abandon(): void {
    this.#state = 'abandoned';
    this.#notify();
  }

  /**
   * Yields the content as it arrives. A piece is valid until the next one is requested. Throws a `SnapshotError` if the
   * file is abandoned or shorter than reported.
   */
  async *pieces(): AsyncGenerator<Uint8Array, void, undefined> {
    const handle = await openExisting(this.#disk, this.#path);
    const buffer = Buffer.allocUnsafeSlow(pieceBytes);
    try {
      for (let at = 0; ;) {
        while (at >= this.#bytes && this.#state === 'growing') await this.#changed.promise;
        if (this.#state === 'abandoned') throw new SnapshotError('the snapshot was discarded');
        if (at >= this.#bytes) return;
        const { bytesRead } = await handle.read(buffer, 0, Math.min(pieceBytes, this.#bytes - at), at);
        if (bytesRead === 0) throw new SnapshotError(`the snapshot file ends at ${at}, expected ${this.#bytes} bytes`);
        at += bytesRead;
        yield buffer.subarray(0, bytesRead);
      }
    } finally {
      await handle.close();
    }
  }

  #notify(): void {
    this.#changed.resolve();
    this.#changed = Promise.withResolvers<void>();
  }
}

/** It may have been discarded before its first byte was read. */
async function openExisting(disk: Disk, path: string): Promise<DiskFile> {
  try {
    return await disk.open(path, 'r');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    throw new SnapshotError(`the snapshot file no longer exists: ${path}`, { cause: error });
  }
}
