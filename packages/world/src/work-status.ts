import { messageOf } from './message-of.ts';
import { type WorkName, workTable } from './work-table.ts';
import type { World } from './world.ts';

/** Longer errors are cut, because they are stored in the Node. */
const errorLengthMax = 500;

export interface WorkOptions {
  readonly world: Pick<World, 'failures' | 'timers'>;
  /** Gets each error once, for as long as it stays the same. */
  readonly log?: { warn(fields: object, message: string): void } | undefined;
  /** Distinguishes work of the same name, such as the sections. */
  readonly subject?: string;
  /** An attempt counts as one more failure whenever it has run for this long. 20 s by default. */
  readonly overdueMs?: number;
}

/**
 * Records the outcomes of one piece of work in the process's registry. Work that has a schedule of its own uses it
 * directly, and all other work through `RetryLoop`. Dispose of it when the work is no longer wanted.
 */
export class WorkStatus implements Disposable {
  readonly #name: WorkName;
  readonly #options: WorkOptions;
  #error: string | undefined;
  #overdue: Disposable | undefined;
  #isClosed = false;

  constructor(name: WorkName, options: WorkOptions) {
    this.#name = name;
    this.#options = options;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#overdue?.[Symbol.dispose]();
    this.succeeded();
  }

  /** Why the last attempt failed, even if the failure is not lasting yet. */
  get error(): string | undefined {
    return this.#error;
  }

  /** `error` as a sentence that names the work. */
  get problem(): string | undefined {
    return this.#error === undefined ? undefined : `${this.#failure}: ${this.#error}`;
  }

  /** Resolves with whether the work succeeded. One call at a time. */
  async attempt(work: () => Promise<unknown>): Promise<boolean> {
    const { overdueMs = 20_000, world } = this.#options;
    const overdue = () => this.failed(this.#error ?? `an attempt has not finished within ${overdueMs / 1000} s`);
    if (world.failures !== undefined && !this.#isClosed) this.#overdue = world.timers.every(overdueMs, overdue);
    try {
      await work();
      this.succeeded();
      return true;
    } catch (error) {
      this.failed(error);
      return false;
    } finally {
      this.#overdue?.[Symbol.dispose]();
    }
  }

  succeeded(): void {
    this.#error = undefined;
    this.#options.world.failures?.clear(this);
  }

  failed(cause: unknown): void {
    if (this.#isClosed) return;
    const { log, world } = this.#options;
    const error = failureText(cause);
    // Process ids and the names of temporary files must not cause a log line and a write for each attempt.
    if (error.replace(/\d+/g, '') !== this.#error?.replace(/\d+/g, '')) {
      this.#error = error;
      log?.warn({ error: messageOf(cause) }, `${this.#failure}; retrying`);
    }
    world.failures?.record(this, this.#name, `${this.#failure}: ${this.#error}`);
  }

  get #failure(): string {
    const { subject } = this.#options;
    return workTable[this.#name].failure + (subject === undefined ? '' : ` (${subject})`);
  }
}

/** One `WorkStatus` for each subject whose work is failing. */
export class KeyedWorkStatus implements Disposable {
  readonly #name: WorkName;
  readonly #options: WorkOptions;
  readonly #failing = new Map<string, WorkStatus>();
  #isClosed = false;

  constructor(name: WorkName, options: WorkOptions) {
    this.#name = name;
    this.#options = options;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.keepOnly(() => false);
  }

  succeeded(subject: string): void {
    this.#failing.get(subject)?.succeeded();
    this.#failing.delete(subject);
  }

  failed(subject: string, cause: unknown): void {
    if (this.#isClosed) return;
    const status = this.#failing.get(subject) ?? new WorkStatus(this.#name, { ...this.#options, subject });
    this.#failing.set(subject, status);
    status.failed(cause);
  }

  /** Clears the failures of work that is no longer wanted. */
  keepOnly(isWanted: (subject: string) => boolean): void {
    for (const subject of this.#failing.keys()) if (!isWanted(subject)) this.succeeded(subject);
  }
}

/** One line, with the exit code if a program has failed. */
export function failureText(error: unknown): string {
  const text = messageOf(error).replace(/\s+/g, ' ').slice(0, errorLengthMax);
  const code = error instanceof Error && 'exitCode' in error ? error.exitCode : undefined;
  return code === undefined || text.endsWith(`exit code ${code}`) ? text : `${text} (exit code ${code})`;
}
