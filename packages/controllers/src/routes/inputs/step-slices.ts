import type { Resumable } from '@berth/api';
import type { CompilerThread } from './compiler-ports.ts';
import { isIdentical, type Read } from './step-cache.ts';

/** A compilation yields when it has finished steps that took this much CPU time. */
const sliceMs = 15;
/** An object that takes longer without finishing a step, twice, is treated as one that is over a limit. */
export const objectCpuMsMax = 1_000;
const firstTimeoutMs = 1.25 * objectCpuMsMax;
/** Changes of the inputs undo work, so each makes the later slices longer. The compilation then ends in any case. */
const growthPerChange = 1.05;

/** A step that has begun. */
interface RunningStep {
  readonly key: string;
  readonly reads: readonly Read[];
  /** Stores the result for a stopped object, with the reads of these steps. Absent if it compiles no single object. */
  readonly stop: ((unfinished: readonly RunningStep[]) => void) | undefined;
  /** Called if the step does not finish in this slice. */
  abandon(): void;
}

class EndOfSlice extends Error {}

/**
 * Divides one compilation into slices. A slice ends between two steps, or is terminated within one. Finished steps keep
 * their results, and the others begin again in the next slice.
 */
export class StepSlices {
  readonly #thread: CompilerThread;
  readonly #running: { readonly step: RunningStep; readonly startMs: number; readonly keptBeforeMs: number }[] = [];
  readonly #slowKeys = new Set<string>();
  readonly #suspended = new Map<object, { readonly work: Resumable<unknown>; readonly reads: readonly Read[] }>();
  #lengthMs = sliceMs;
  #timeoutMs = firstTimeoutMs;
  /** The CPU time of this slice that the next one need not repeat. */
  #keptMs = 0;
  #changes: number | undefined;

  constructor(thread: CompilerThread) {
    this.#thread = thread;
  }

  /** `changes` counts the changes of the inputs. */
  run(changes: number, work: () => void): void {
    if (changes !== (this.#changes ?? changes)) this.#lengthMs *= growthPerChange;
    this.#changes = changes;
    this.#keptMs = 0;
    try {
      if (!this.#thread.runFor(this.#timeoutMs, work)) this.#judgeTerminated();
    } catch (error) {
      if (!(error instanceof EndOfSlice)) throw error;
    } finally {
      for (const { step } of this.#running.splice(0)) step.abandon();
    }
  }

  begin(step: RunningStep): void {
    this.#running.push({ step, startMs: this.#thread.cpuMs(), keptBeforeMs: this.#keptMs });
  }

  /** Call it when the result of the innermost step is stored. It throws to end the slice. */
  end(): void {
    const { keptBeforeMs = 0, startMs = 0 } = this.#running.pop() ?? {};
    this.#keptMs = keptBeforeMs + this.#thread.cpuMs() - startMs;
    if (this.#keptMs >= this.#lengthMs) throw new EndOfSlice();
  }

  /** Runs the work of the innermost step, or else its earlier work, if that has read the same values. */
  resume<T>(id: object, fresh: Resumable<T>): T {
    const [reads, known] = [this.#running.at(-1)?.step.reads ?? [], this.#suspended.get(id)];
    const isCurrent =
      known?.reads.length === reads.length &&
      reads.every(({ value }, at) => isIdentical(value, known.reads[at]?.value));
    const work = isCurrent ? (known.work as Resumable<T>) : fresh;
    this.#suspended.delete(id);
    const endMs = this.#thread.cpuMs() + this.#lengthMs - this.#keptMs;
    do {
      const next = work.next();
      if (next.done === true) return next.value;
    } while (this.#thread.cpuMs() < endMs);
    this.#suspended.set(id, { work, reads });
    throw new EndOfSlice();
  }

  /** The timeout also passes on a busy or paused machine, so only CPU time counts against an object. */
  #judgeTerminated(): void {
    const object = this.#running.findLast(({ step }) => step.stop !== undefined);
    if (object === undefined || this.#thread.cpuMs() - object.startMs < objectCpuMsMax) this.#timeoutMs *= 1.5;
    // A virtual machine can count a pause as CPU time.
    else if (this.#slowKeys.has(object.step.key))
      object.step.stop?.(this.#running.slice(this.#running.indexOf(object)).map(({ step }) => step));
    else this.#slowKeys.add(object.step.key);
  }
}
