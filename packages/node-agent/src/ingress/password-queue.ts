import { once } from 'node:events';
import type { Socket } from 'node:net';
import type { Worker } from 'node:worker_threads';
import { type World, workerOnDemand } from '@berth/world';

const startThread = workerOnDemand(new URL('./password-worker.ts', import.meta.url));

export interface PasswordQuestion {
  readonly hash: string;
  readonly passwordHex: string;
}

interface Check extends PasswordQuestion {
  readonly client: string;
  readonly waiting: Set<Socket>;
}

/** Beyond these numbers in one namespace, a request gets 429. Requests with the same password share one check. */
const checksMax = 64;
const checksPerClientMax = 8;
const requestsPerCheckMax = 128;
/** After this long without a check, the thread stops and its memory is released. */
const idleMs = 30_000;

/**
 * Runs checks one at a time in a worker thread. The namespaces take turns, and a pause of the same length follows each
 * check, so the thread takes at most half of one CPU.
 */
export class PasswordQueue implements Disposable {
  readonly #world: Pick<World, 'clock' | 'timers'>;
  /** By namespace, in the order of their turns, and then by hash and password. */
  readonly #queues = new Map<string, Map<string, Check>>();
  readonly #stop = new AbortController();
  #thread: Worker | undefined;
  #idle: Disposable | undefined;
  #isRunning = false;

  constructor(world: Pick<World, 'clock' | 'timers'>) {
    this.#world = world;
  }

  [Symbol.dispose](): void {
    this.#stop.abort();
    this.#queues.clear();
    this.#stopThread();
  }

  /** Writes the verdict to the socket, and closes it. */
  add(socket: Socket, namespace: string, client: string, question: PasswordQuestion): void {
    const queue = this.#queues.get(namespace) ?? new Map<string, Check>();
    const key = `${question.hash} ${question.passwordHex}`;
    const known = queue.get(key);
    const isFull =
      queue.size >= checksMax ||
      [...queue.values()].filter((each) => each.client === client).length >= checksPerClientMax;
    if (known === undefined ? isFull : known.waiting.size >= requestsPerCheckMax) return void socket.end('busy\n');
    const check = known ?? { ...question, client, waiting: new Set<Socket>() };
    check.waiting.add(socket.on('close', () => check.waiting.delete(socket)));
    this.#queues.set(namespace, queue.set(key, check));
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    this.#idle?.[Symbol.dispose]();
    // The loop also reaches the namespaces that are added, or moved to the end, while it runs.
    for (const [namespace, queue] of this.#queues) {
      const [key, check] = queue.entries().next().value as [string, Check];
      const spentMs = check.waiting.size === 0 ? 0 : await this.#answer(check);
      queue.delete(key);
      await this.#world.timers.sleep(spentMs, this.#stop.signal).catch(() => undefined);
      if (this.#stop.signal.aborted) return;
      this.#queues.delete(namespace);
      if (queue.size > 0) this.#queues.set(namespace, queue);
    }
    this.#isRunning = false;
    this.#idle = this.#world.timers.after(idleMs, () => this.#stopThread());
  }

  /** Resolves with the time that it took. If the thread fails, the requests get no verdict, and so status 503. */
  async #answer({ hash, passwordHex, waiting }: Check): Promise<number> {
    const { clock } = this.#world;
    const startMs = clock.monotonicMs();
    let verdict = '';
    try {
      this.#thread ??= startThread({ name: 'passwords' }).on('error', () => this.#stopThread());
      this.#thread.postMessage({ hash, passwordHex } satisfies PasswordQuestion);
      const [matches] = await once(this.#thread, 'message', { signal: this.#stop.signal });
      verdict = matches === true ? 'admitted\n' : 'denied\n';
    } catch {
      this.#stopThread();
    }
    for (const socket of waiting) socket.end(verdict);
    return clock.monotonicMs() - startMs;
  }

  #stopThread(): void {
    this.#idle?.[Symbol.dispose]();
    void this.#thread?.terminate();
    this.#thread = undefined;
  }
}
