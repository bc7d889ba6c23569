import { detached, type MissingRecords, requestRetentionMs } from '@berth/api/requests';
import type { LineNumber } from '@berth/proxy';

/** Beyond this number, the two oldest are joined. */
const lossesMax = 200;
/** Losses that are closer are joined. */
const joinedWithinMs = 60_000;

interface Loss extends MissingRecords {
  readonly sinceMs: number;
}

interface Writer {
  /** One more than its highest number. */
  written: number;
  /** Its lines that were read, or are counted as lost. */
  known: number;
  /** The times of its last line, and around the numbers that are missing. */
  lastMs: number;
  gap?: { readonly sinceMs: number; readonly untilMs: number } | undefined;
  /** The lines that were missing at the last `settle` already. */
  overdue?: number | undefined;
}

export interface StoredLosses {
  readonly writers: Readonly<Record<string, Writer>>;
  readonly losses: readonly Loss[];
}

/** Counts the lines that HAProxy has numbered, but could not write. */
export class LineLosses {
  readonly #writers: Map<string, Writer>;
  #losses: Loss[];

  constructor({ losses, writers }: StoredLosses) {
    this.#writers = new Map(Object.entries(writers));
    this.#losses = [...losses];
  }

  /** `timeMs` is that of the latest record. */
  count({ number, writer: name }: LineNumber, timeMs: number): void {
    let writer = this.#writers.get(name);
    if (writer === undefined) {
      writer = { written: 0, known: 0, lastMs: timeMs };
      this.#writers.set(detached(name), writer);
    }
    if (number > writer.known && number >= writer.written)
      writer.gap = { sinceMs: writer.gap?.sinceMs ?? writer.lastMs, untilMs: timeMs };
    writer.written = Math.max(writer.written, number + 1);
    writer.known += 1;
    writer.lastMs = timeMs;
  }

  /** HAProxy could not write for a while. The numbers show how often only when each writer has written again. */
  overflow(sinceMs: number, untilMs: number): void {
    this.#add({ sinceMs, untilMs, count: 0 });
  }

  /** Whether lines are missing that `settle` has not counted yet. */
  get isUnsettled(): boolean {
    return this.#writers.values().some(({ known, written }) => written > known);
  }

  /** Call after each reading. The threads of a worker overtake each other, so a line is lost if two readings lack it. */
  settle(): void {
    for (const writer of this.#writers.values()) {
      const count = Math.min(writer.overdue ?? 0, writer.written - writer.known);
      if (count > 0) this.#add({ sinceMs: writer.lastMs, untilMs: writer.lastMs, ...writer.gap, count });
      writer.known += Math.max(0, count);
      writer.overdue = writer.written - writer.known;
      if (writer.overdue <= 0) writer.gap = undefined;
    }
  }

  #add(loss: Loss): void {
    const losses = this.#losses;
    const join = (at: number): void => {
      const [a, b] = losses.slice(at) as [Loss, Loss];
      const times = { sinceMs: Math.min(a.sinceMs, b.sinceMs), untilMs: Math.max(a.untilMs, b.untilMs) };
      losses.splice(at, 2, { ...times, count: a.count + b.count });
    };
    const isNear = loss.sinceMs - (losses.at(-1)?.untilMs ?? Number.NEGATIVE_INFINITY) < joinedWithinMs;
    losses.push(loss);
    if (isNear) join(losses.length - 2);
    else if (losses.length > lossesMax) join(0);
  }

  /** The losses that may lie in this time. */
  within(sinceMs: number, untilMs: number): MissingRecords | undefined {
    const found = this.#losses.filter((loss) => loss.untilMs >= sinceMs && loss.sinceMs < untilMs);
    const count = found.reduce((sum, loss) => sum + Math.max(1, loss.count), 0);
    return count === 0 ? undefined : { count, untilMs: Math.max(...found.map((loss) => loss.untilMs)) };
  }

  /** Call only when all lines of the processes that have exited are read. A later worker may get the same PID. */
  prune(nowMs: number, hasExited: (pid: number) => boolean): void {
    this.#losses = this.#losses.filter(({ untilMs }) => untilMs > nowMs - requestRetentionMs);
    for (const [name, { known, written }] of this.#writers)
      if (known >= written && hasExited(Number.parseInt(name, 10))) this.#writers.delete(name);
  }

  get pids(): readonly number[] {
    return [...this.#writers.keys()].map((name) => Number.parseInt(name, 10));
  }

  get stored(): StoredLosses {
    return { writers: Object.fromEntries(this.#writers), losses: this.#losses };
  }
}
