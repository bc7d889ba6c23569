import { resources } from '@berth/api';
import type { StackCopy, StackRelease } from '@berth/api/internal';
import type { ObjectChange } from '@berth/registry';
import type { Fence } from '@berth/store';
import { RetryLoop, timerMsMax } from '@berth/world';
import type { ReleaseOptions } from '../releases/release-attempt.ts';
import type * as attempts from './watch-attempt.ts';

interface WatchLoopOptions extends Omit<ReleaseOptions, 'reports'> {
  /** A simulation has loaded the code before, because virtual time would pass meanwhile. */
  readonly code?: typeof attempts;
}

const { imageWatches, stackCopies, stackReleases } = resources;
/** A correction of the clock is noticed after this time. */
const recheckMaxMs = 3_600_000;

/** The leader's task. It takes the due steps of each ImageWatch, and loads the code when the first one appears. */
export class WatchLoop implements AsyncDisposable {
  readonly #options: WatchLoopOptions;
  readonly #fence: Fence;
  readonly #closed = new AbortController();
  readonly #following: Disposable;
  /** By the key of the watch. */
  readonly #loops = new Map<string, RetryLoop>();

  constructor(options: WatchLoopOptions, fence: Fence) {
    const { cache } = options;
    this.#options = options;
    this.#fence = fence;
    const filter = { resources: [imageWatches, stackCopies, stackReleases].map(({ resource }) => resource) };
    this.#following = cache.onChange((change) => this.#take(change), filter);
    for (const { metadata } of cache.of(imageWatches).list()) this.#request(`${metadata.namespace}/${metadata.name}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed.abort();
    this.#following[Symbol.dispose]();
    for (const loop of this.#loops.values()) loop[Symbol.dispose]();
  }

  #take({ after, before, key, resource }: ObjectChange): void {
    if (resource !== imageWatches.resource) {
      const [old, now] = [before, after] as readonly (StackCopy | StackRelease | undefined)[];
      const own = `${key.split('/', 1)[0]}/${(now ?? old)?.spec.stack}`;
      if (now === undefined || old?.status?.finishedAt !== now.status?.finishedAt) this.#loops.get(own)?.request();
    } else if (after !== undefined) this.#request(key);
    else {
      this.#loops.get(key)?.[Symbol.dispose]();
      this.#loops.delete(key);
    }
  }

  #request(key: string): void {
    const options = this.#options;
    const step = async (): Promise<void> => {
      const { takeWatchStep } = await (options.code ?? import('./watch-attempt.ts'));
      const dueMs = await takeWatchStep(options, key, { fence: this.#fence, signal: this.#closed.signal });
      loop.requestAfter(Math.min(recheckMaxMs, Math.max(0, dueMs - options.world.clock.wallMs())));
    };
    const loop: RetryLoop =
      this.#loops.get(key) ?? new RetryLoop('imageWatches', step, { ...options, defers: true, overdueMs: timerMsMax });
    this.#loops.set(key, loop);
    loop.request();
  }
}
