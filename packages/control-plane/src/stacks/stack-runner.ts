import { resources } from '@berth/api';
import { releasePlanType } from '@berth/api/stack';
import type { ObjectChange, WriteContext } from '@berth/registry';
import type { Fence } from '@berth/store';
import { RetryLoop } from '@berth/world';
import { catchUp } from '../loops/cache-barrier.ts';
import type * as work from './namespace-work.ts';
import { releaseWriteContext } from './release-admission.ts';
import { type StackOptions, StackTask } from './stack-task.ts';

interface RunnerOptions extends StackOptions {
  /** A simulation has loaded the code before, because virtual time would pass meanwhile. */
  readonly code?: typeof work;
}

const { imageWatches, secrets, stackCopies, stackReleases } = resources;

/** Runs a task for each release, copy and image watch during one leader's term. It loads their code on demand. */
export class StackRunner implements AsyncDisposable {
  readonly #options: RunnerOptions;
  readonly #context: WriteContext;
  readonly #closed = new AbortController();
  readonly #parts = new DisposableStack();
  readonly #loop: RetryLoop;
  /** By namespace, and then by the key of the work. */
  readonly #tasks = new Map<string, ReadonlyMap<string, StackTask>>();
  /** The namespaces to reconcile. Undefined until the cache has the writes of the earlier leaders. */
  #due: Set<string> | undefined;

  constructor(options: RunnerOptions, fence: Fence) {
    this.#options = options;
    this.#context = { ...releaseWriteContext, fence };
    this.#loop = this.#parts.use(new RetryLoop('stackReleases', () => this.#reconcile(), { ...options, defers: true }));
    const filter = { resources: [imageWatches, secrets, stackCopies, stackReleases].map(({ resource }) => resource) };
    this.#parts.use(options.cache.onChange((change) => this.#take(change), filter));
    this.#loop.request();
  }

  /** The fence stops what a task still sends, so the next term need not wait for it. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed.abort();
    this.#parts.dispose();
    for (const tasks of this.#tasks.values()) for (const task of tasks.values()) task[Symbol.dispose]();
  }

  #take({ after, key, resource }: ObjectChange): void {
    if (resource === secrets.resource && after?.['type'] !== releasePlanType) return;
    this.#due?.add(key.split('/', 1)[0] ?? '');
    this.#loop.request();
  }

  async #reconcile(): Promise<void> {
    const { cache } = this.#options;
    if (this.#due === undefined) {
      await catchUp(this.#options, this.#closed.signal);
      const plans = cache
        .of(secrets)
        .list()
        .filter(({ type }) => type === releasePlanType);
      const all = [cache.of(imageWatches).list(), cache.of(stackCopies).list(), cache.of(stackReleases).list(), plans];
      this.#due = new Set(all.flat().map(({ metadata }) => metadata.namespace ?? ''));
    }
    const due = this.#due;
    const results = await Promise.allSettled(
      [...due].map(async (namespace) => {
        due.delete(namespace);
        await this.#reconcileNamespace(namespace).catch((error: unknown) => {
          due.add(namespace);
          throw error;
        });
      }),
    );
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  async #reconcileNamespace(namespace: string): Promise<void> {
    const options = this.#options;
    const { cleanUpReleases, workIn } = await (options.code ?? import('./namespace-work.ts'));
    if (this.#closed.signal.aborted) return;
    const wanted = new Map(workIn(options.cache, namespace).map((each) => [each.key, each]));
    const tasks = new Map<string, StackTask>();
    for (const [key, task] of this.#tasks.get(namespace) ?? [])
      if (wanted.has(key)) tasks.set(key, task);
      else task[Symbol.dispose]();
    for (const [key, each] of wanted) {
      if (!tasks.has(key)) tasks.set(key, new StackTask(options, this.#context, each));
      tasks.get(key)?.update(each.state);
    }
    if (tasks.size === 0) this.#tasks.delete(namespace);
    else this.#tasks.set(namespace, tasks);
    const againMs = await cleanUpReleases(options, namespace, this.#context);
    if (againMs === undefined) return;
    this.#due?.add(namespace);
    this.#loop.requestAfter(againMs);
  }
}
