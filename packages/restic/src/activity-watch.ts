import { readFile } from 'node:fs/promises';
import type { Timers } from '@berth/world';

/** restic is stopped if it neither transfers data nor reports progress for this long. */
export const idleMaxMs = 300_000;
/** restic is stopped if the upload of one file fails again this long after its first failure. */
export const uploadRetryMaxMs = 120_000;
const sampleMs = 30_000;
/** Retries and keep-alive messages transfer less than this. */
const activeBytesMin = 128 * 1024;
const elapsedTimes = /^\[[\d:]+\]|"seconds_\w+":\d+,?/g;

/** Tells a slow target from one that has stopped answering. */
export class ActivityWatch implements Disposable {
  readonly #timer: Disposable;
  #line = '';
  #printedBytes = 0;
  #activeAtBytes = 0;
  #idleMs = 0;

  constructor(pid: number, timers: Timers, onIdle: () => void) {
    this.#timer = timers.every(sampleMs, () => {
      if (this.#idleMs >= idleMaxMs) onIdle();
      else void this.#sample(pid);
    });
  }

  /** Takes each line of the standard output. restic repeats its progress also while nothing happens. */
  printed(line: string): void {
    const timeless = line.replace(elapsedTimes, '');
    this.#printedBytes += Buffer.byteLength(line) + 1;
    if (timeless !== this.#line) this.#idleMs = 0;
    this.#line = timeless;
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }

  async #sample(pid: number): Promise<void> {
    const counted = await transferredBytes(pid);
    if (counted === undefined) return;
    const bytes = counted.read + counted.written - this.#printedBytes;
    if (bytes - this.#activeAtBytes < activeBytesMin) this.#idleMs += sampleMs;
    else [this.#activeAtBytes, this.#idleMs] = [bytes, 0];
  }
}

/** restic repeats a failed upload for 10 to 15 minutes, and `ActivityWatch` takes the repeated bytes for progress. */
export class FailedUploads implements Disposable {
  readonly #timers: Timers;
  readonly #limits = new DisposableStack();
  /** By file: whether its time for retries has passed. */
  readonly #isOverdue = new Map<string, boolean>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Takes each line of the standard error. Returns whether it reports an upload that has failed for too long. */
  isLasting(line: string): boolean {
    const file = /Save\((<[^>]+>)\) returned error/.exec(line)?.[1];
    if (file === undefined || this.#limits.disposed) return false;
    if (!this.#isOverdue.has(file)) {
      this.#isOverdue.set(file, false);
      this.#limits.use(this.#timers.after(uploadRetryMaxMs, () => this.#isOverdue.set(file, true)));
    }
    return this.#isOverdue.get(file) === true;
  }

  [Symbol.dispose](): void {
    this.#limits.dispose();
  }
}

/** Undefined if the process has ended, or the kernel does not count. */
export async function transferredBytes(
  pid: number,
): Promise<{ readonly read: number; readonly written: number } | undefined> {
  const found = /^rchar: (\d+)\nwchar: (\d+)/.exec(await readFile(`/proc/${pid}/io`, 'utf8').catch(() => ''));
  return found === null ? undefined : { read: Number(found[1]), written: Number(found[2]) };
}
