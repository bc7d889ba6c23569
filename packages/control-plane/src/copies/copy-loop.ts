import { resources } from '@berth/api';
import { awaitsPlan, hasVerdict, type StackCopy } from '@berth/api/internal';
import type { Fence } from '@berth/store';
import { RetryLoop, timerMsMax } from '@berth/world';
import { releaseWriteContext } from '../releases/release-admission.ts';
import type * as attempts from './copy-attempt.ts';

interface CopyLoopOptions extends attempts.CopyOptions {
  /** A simulation has loaded the code before, because virtual time would pass meanwhile. */
  readonly code?: typeof attempts;
}

const { stackCopies } = resources;
const keyOf = ({ metadata, spec }: StackCopy): string => `${metadata.uid} ${spec.planSha256}`;

/** The leader's task. It works on each StackCopy without a verdict, and loads the code when the first one appears. */
export class CopyLoop implements AsyncDisposable {
  readonly #options: CopyLoopOptions;
  readonly #fence: Fence;
  readonly #parts = new DisposableStack();
  /** By `keyOf`. */
  readonly #runs = new Map<string, Disposable>();

  constructor(options: CopyLoopOptions, fence: Fence) {
    this.#options = options;
    this.#fence = fence;
    const loop = this.#parts.use(new RetryLoop('stackCopies', () => this.#reconcile(), { ...options, defers: true }));
    this.#parts.use(options.cache.onChange(() => loop.request(), { resources: [stackCopies.resource] }));
    loop.request();
  }

  /** The fence stops what an attempt still sends, so the next term need not wait for it. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#parts.dispose();
    for (const run of this.#runs.values()) run[Symbol.dispose]();
  }

  async #reconcile(): Promise<void> {
    const options = this.#options;
    const open = options.cache
      .of(stackCopies)
      .list()
      .filter((copy) => !hasVerdict(copy) && !awaitsPlan(copy));
    for (const [key, run] of this.#runs) {
      if (open.some((copy) => keyOf(copy) === key)) continue;
      run[Symbol.dispose]();
      this.#runs.delete(key);
    }
    for (const copy of open.filter((each) => !this.#runs.has(keyOf(each)))) {
      const { CopyAttempt } = await (options.code ?? import('./copy-attempt.ts'));
      if (this.#parts.disposed) return;
      const run = new DisposableStack();
      const attempt = run.use(new CopyAttempt(options, copy, { ...releaseWriteContext, fence: this.#fence }));
      // An attempt that cannot store the status is repeated, and continues from the stored one.
      run.use(new RetryLoop('stackCopies', () => attempt.run(), { ...options, overdueMs: timerMsMax })).request();
      this.#runs.set(keyOf(copy), run);
    }
  }
}
