import { type Kind, resources } from '@berth/api';
import { pathOf } from '@berth/client/basics';
import { resourceOf, selectorOf } from '@berth/stack';
import type { StackContext } from './stack-context.ts';

/** A burst of changes causes one read in this time. */
const pauseMsMin = 200;
/** A connection can fail silently, and autoscalers and revisions are not watched, so an older state is read again. */
const ageMsMax = 5_000;

/**
 * Tells a command that waits for a stack when to read it again. If a watch is refused or ends, the stack always counts
 * as changed, so that the command polls.
 */
export class StackWatch<State> implements Disposable {
  readonly #context: StackContext;
  readonly #read: () => Promise<State>;
  readonly #closed = new AbortController();
  /** The watches start with the first pause, and their initial events cover the time before it. */
  readonly #unwatched: Kind[];
  #workloadChange = new AbortController();
  #changes = 0;
  #last: { readonly state: State; readonly changes: number; readonly atMs: number } | undefined;

  constructor(context: StackContext, workloadKinds: readonly Kind[], read: () => Promise<State>) {
    this.#context = context;
    this.#read = read;
    this.#unwatched = [...new Set([resources.pods, ...workloadKinds])];
  }

  async state(): Promise<State> {
    const [atMs, changes] = [this.#context.world.clock.monotonicMs(), this.#changes];
    this.#workloadChange = new AbortController();
    if (this.#closed.signal.aborted || this.#last?.changes !== changes || atMs - this.#last.atMs >= ageMsMax)
      this.#last = { state: await this.#read(), changes, atMs };
    return this.#last.state;
  }

  /** Ends early when a workload changes. A pod does not end it, because the status of its workload follows. */
  async pause(limitMs: number): Promise<void> {
    const { timers } = this.#context.world;
    for (const kind of this.#unwatched.splice(0)) void this.#watch(kind);
    if (this.#closed.signal.aborted) return await timers.sleep(limitMs);
    const { signal } = this.#workloadChange;
    const sinceReadMs = this.#context.world.clock.monotonicMs() - (this.#last?.atMs ?? 0);
    const firstMs = sinceReadMs < pauseMsMin ? pauseMsMin : 0;
    await timers.sleep(firstMs);
    await timers.sleep(limitMs - firstMs, signal).catch((error: unknown) => signal.aborted || Promise.reject(error));
  }

  [Symbol.dispose](): void {
    this.#closed.abort();
  }

  async #watch(kind: Kind): Promise<void> {
    const { client, namespace, stack } = this.#context;
    const query = { watch: true, labelSelector: selectorOf(stack) };
    try {
      const events = await client.open({
        path: pathOf(resourceOf(kind), namespace),
        query,
        signal: this.#closed.signal,
      });
      for await (const _ of events) {
        this.#changes += 1;
        if (kind !== resources.pods) this.#workloadChange.abort();
      }
    } catch {
      // The next read reports a lasting failure.
    }
    this.#closed.abort();
  }
}
