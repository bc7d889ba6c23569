import type { Level } from './disk.ts';

/**
 * Frees the disk space of deleted keys. LevelDB does so only when later writes overlap them, which never happens to the
 * start of a log. Nothing waits for a compaction: it runs in LevelDB's own thread, and closing the database awaits it.
 */
export class RangeCompactor {
  readonly #level: Level;
  readonly #from: string;
  #wanted: string | undefined;
  #isRunning = false;

  constructor(level: Level, from: string) {
    this.#level = level;
    this.#from = from;
  }

  /** The requests that arrive during a compaction are combined into the next one. */
  compactUpTo(key: string): void {
    this.#wanted = key;
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#wanted !== undefined) {
      const to = this.#wanted;
      this.#wanted = undefined;
      // This rejects only if the database is closed. LevelDB reports a failed compaction at the next write.
      await this.#level.compactRange(this.#from, to).catch(() => undefined);
    }
    this.#isRunning = false;
  }
}
