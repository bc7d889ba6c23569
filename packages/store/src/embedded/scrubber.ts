import { join } from 'node:path';
import { onSharedTick, type World } from '@berth/world';
import type { Disk } from '../host/disk.ts';
import { checkTable } from '../leveldb/table-check.ts';

/** The scrubber's results so far. */
export interface ScrubReport {
  readonly filesChecked: number;
  /**
   * Newest last. Corruption is handled at the next start at the latest, and is then repaired from the other members.
   */
  readonly damage: readonly string[];
}

const damageKept = 16;

/**
 * Rereads the table files one at a time, with long pauses, to detect disk corruption while the other members still have
 * the data. Tables are immutable, so they can be read while the database is in use.
 */
export class Scrubber {
  readonly #directories: () => readonly string[];
  readonly #found: (damage: string) => void;
  readonly #disk: Disk;
  readonly #timer: Disposable;
  readonly #damage: string[] = [];
  #queue: string[] = [];
  #filesChecked = 0;
  #working = false;
  /**
   * As large as the largest table so far. With a new buffer for each file, V8 would collect the whole heap of an idle
   * server every few files.
   */
  #buffer = new Uint8Array(0);

  /** `found` is called once for each corrupt file. */
  constructor(
    world: World,
    disk: Disk,
    pauseMs: number,
    directories: () => readonly string[],
    found: (damage: string) => void,
  ) {
    this.#directories = directories;
    this.#found = found;
    this.#disk = disk;
    this.#timer = onSharedTick(world.timers, pauseMs, () => void this.#next());
  }

  get report(): ScrubReport {
    return { filesChecked: this.#filesChecked, damage: [...this.#damage] };
  }

  close(): void {
    this.#timer[Symbol.dispose]();
  }

  async #next(): Promise<void> {
    if (this.#working) return;
    this.#working = true;
    try {
      if (this.#queue.length === 0) this.#queue = await tablesIn(this.#disk, this.#directories());
      const file = this.#queue.shift();
      if (file !== undefined) await this.#check(file);
    } finally {
      this.#working = false;
    }
  }

  async #read(path: string): Promise<Uint8Array> {
    const file = await this.#disk.open(path, 'r');
    try {
      const { size } = await file.stat();
      if (size > this.#buffer.length) this.#buffer = new Uint8Array(size);
      for (let at = 0; ;) {
        const { bytesRead } = await file.read(this.#buffer, at, size - at, at);
        at += bytesRead;
        if (bytesRead === 0 || at === size) return this.#buffer.subarray(0, at);
      }
    } finally {
      await file.close();
    }
  }

  /** A table that no longer exists was removed by a LevelDB compaction. */
  async #check(file: string): Promise<void> {
    const bytes = await this.#read(file).catch(() => undefined);
    if (bytes === undefined) return;
    this.#filesChecked += 1;
    const damage = checkTable(bytes, file);
    if (damage === undefined || this.#damage.includes(damage)) return;
    this.#damage.push(damage);
    this.#found(damage);
    if (this.#damage.length > damageKept) this.#damage.shift();
  }
}

async function tablesIn(disk: Disk, directories: readonly string[]): Promise<string[]> {
  const files: string[] = [];
  for (const directory of directories) {
    for (const name of await disk.readdir(directory).catch(() => []))
      if (/^\d+\.(ldb|sst)$/.test(name)) files.push(join(directory, name));
  }
  return files;
}
