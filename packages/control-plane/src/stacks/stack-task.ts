import { resources } from '@berth/api';
import type { ObjectCache, Registry, Requester, WriteContext } from '@berth/registry';
import type { DeployContext } from '@berth/stack';
import { RetryLoop, timerMsMax, type World } from '@berth/world';
import type { Logger } from 'pino';
import type { CopyObservers } from '../copies/copy-observers.ts';
import { catchUp } from '../loops/cache-barrier.ts';
import type { NodeReports } from '../sections/node-reports.ts';
import type { AuthorAccess, AuthorScope } from './author-access.ts';

export interface StackOptions {
  readonly cache: ObjectCache;
  readonly registry: Registry;
  readonly world: World;
  readonly log: Pick<Logger, 'warn'>;
  /** Absent in a fork, which has no agents. */
  readonly reports?: NodeReports | undefined;
  readonly nodes: CopyObservers;
  accessFor(scope: AuthorScope): AuthorAccess;
}

/** What the leader has to do for one object. */
export interface StackWork {
  readonly name: 'imageWatches' | 'stackCopies' | 'stackReleases';
  /** The task lasts while its namespace has work with this key. */
  readonly key: string;
  /** A change ends the task's wait, and causes another run after the present one. */
  readonly state: string;
  /** The namespace whose workloads end a wait when they change. */
  readonly followed?: string;
  /** Continues from the stored status, and is repeated if it rejects. */
  run(task: StackTask): Promise<void>;
}

const { daemonSets, deployments, horizontalPodAutoscalers, jobs, pods } = resources;
const watched = [daemonSets, deployments, horizontalPodAutoscalers, jobs, pods].map(({ resource }) => resource);
/** A burst of changes causes one read of the stack in this time. */
const burstMs = 50;

/** One leader's work on one object. After its disposal, every request and wait of that work rejects. */
export class StackTask implements Disposable {
  readonly options: StackOptions;
  /** For the writes of the leader itself. It has the fence of the term. */
  readonly context: WriteContext;
  readonly world: DeployContext['world'];
  readonly #closed = new AbortController();
  readonly #parts = new DisposableStack();
  readonly #loop: RetryLoop;
  /** Aborted by a change that the work has not read yet. */
  #change = new AbortController();
  #state: string | undefined;

  /** It begins with the first `update`. */
  constructor(options: StackOptions, context: WriteContext, { followed, name, run }: StackWork) {
    const { clock, random, timers } = options.world;
    this.options = options;
    this.context = context;
    this.world = { clock, random, timers: { sleep: (ms) => timers.sleep(ms, this.signal) } };
    const attempt = () => catchUp(options, this.signal).then(() => run(this));
    this.#loop = this.#parts.use(new RetryLoop(name, attempt, { ...options, overdueMs: timerMsMax }));
    if (followed === undefined) return;
    const prefix = `${followed}/`;
    this.#parts.use(
      options.cache.onChange(({ key }) => key.startsWith(prefix) && this.#change.abort(), { resources: watched }),
    );
  }

  [Symbol.dispose](): void {
    this.#parts.dispose();
    this.#closed.abort();
  }

  get signal(): AbortSignal {
    return this.#closed.signal;
  }

  get state(): string | undefined {
    return this.#state;
  }

  update(state: string): void {
    if (state === this.#state) return;
    if (this.#state !== undefined) this.#change.abort();
    this.#state = state;
    this.#loop.request();
  }

  repeatAfter(delayMs: number): void {
    this.#loop.requestAfter(delayMs);
  }

  /** The user with the fence of the term. */
  requester(user: Partial<Requester> | undefined): Requester {
    const { fence } = this.context;
    return { user: '', groups: [], ...user, ...(fence && { fence }) };
  }

  /** Sends requests with the present permissions of the user. */
  accessAs(
    user: Partial<Requester> | undefined,
    namespace: string,
    warn: AuthorScope['warn'] = () => undefined,
  ): AuthorAccess {
    return this.options.accessFor({ author: this.requester(user), namespace, signal: this.signal, warn });
  }

  async untilChange(limitMs: number): Promise<void> {
    const { timers } = this.options.world;
    await timers.sleep(limitMs, AbortSignal.any([this.signal, this.#change.signal])).catch(() => undefined);
    await timers.sleep(burstMs, this.signal);
    this.#change = new AbortController();
  }
}
