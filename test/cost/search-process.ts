import { type ChildProcess, fork } from 'node:child_process';

export const turnMsMax = 100;
const heapMib = 1024;
/** V8 omits optimized functions from its counts. */
const unoptimized = ['--no-opt', '--no-maglev'];

export interface Timing {
  readonly size: number;
  readonly turnMs: number;
  readonly agentMs: number;
  /** It includes garbage. */
  readonly heapBytes: number;
  /** The functions of a turn that was too long. */
  readonly hot: string;
}

export interface Growth {
  readonly fieldCount: number;
  /** The cases whose fields were accepted one by one, but not together. */
  readonly rejected: readonly string[];
  /** The functions whose work grew too fast, with their counts at both sizes. */
  readonly places: readonly { readonly place: string; readonly small: number; readonly large: number }[];
}

interface Results {
  readonly time: Timing | string;
  readonly count: Growth;
}

/** Runs cases in a child process, which is replaced when a case exhausts its heap or its time. */
export class SearchProcess<Mode extends keyof Results> implements Disposable {
  readonly #mode: Mode;
  readonly #timeoutMs: number;
  #child: ChildProcess | undefined;

  constructor(mode: Mode, timeoutMs: number) {
    this.#mode = mode;
    this.#timeoutMs = timeoutMs;
  }

  async run(names: readonly string[]): Promise<Results[Mode] | Error> {
    this.#child ??= fork(new URL('./search-program.ts', import.meta.url), [this.#mode], {
      execArgv: [
        `--max-old-space-size=${heapMib}`,
        '--max-semi-space-size=16',
        ...(this.#mode === 'count' ? unoptimized : []),
      ],
      stdio: ['ignore', 'inherit', 'pipe', 'ipc'],
    });
    const child = this.#child;
    const { promise, resolve } = Promise.withResolvers<Results[Mode] | Error>();
    let output = '';
    child.stderr?.removeAllListeners('data').on('data', (chunk) => {
      output += chunk;
    });
    child.removeAllListeners('close').once('close', () => resolve(new Error(/FATAL.*/.exec(output)?.[0] ?? output)));
    child.once('message', resolve as (message: unknown) => void).send(names);
    using _watchdog = setTimeout(
      () => resolve(new Error(`no result within ${this.#timeoutMs / 1000} s`)),
      this.#timeoutMs,
    );
    const result = await promise;
    if (result instanceof Error) this[Symbol.dispose]();
    return result;
  }

  [Symbol.dispose](): void {
    this.#child?.kill('SIGKILL');
    this.#child = undefined;
  }
}
