import type { World } from '@berth/world';
import { StartLimiter } from '../concurrency/start-limiter.ts';
import type { Engine, RegistryCredentials } from '../engine/engine.ts';
import { EngineError } from '../engine/engine-error.ts';
import type { PrivateImages } from './private-images.ts';

/** A pull that has made no progress for this long is cancelled and tried again later, as in containerd. */
const pullStallLimitMs = 300_000;

export interface ImagePullsOptions {
  readonly engine: Engine;
  readonly pullsAtOnce: number;
  readonly world: Pick<World, 'timers'>;
  /** If absent, the credentials that an image needs are not recorded. */
  readonly privateImages?: Pick<PrivateImages, 'recording'>;
}

interface SharedPull {
  readonly done: Promise<void>;
  readonly cancel: AbortController;
  waiters: number;
}

/** The pulls of a node. Pods that want one image with the same credentials share a pull. */
export class ImagePulls {
  readonly #options: ImagePullsOptions;
  readonly #limiter: StartLimiter;
  readonly #pulls = new Map<string, SharedPull>();

  constructor(options: ImagePullsOptions) {
    this.#options = options;
    this.#limiter = new StartLimiter(options.pullsAtOnce);
  }

  /** Rejects as soon as `signal` is aborted. The pull itself is cancelled when its last waiter is gone. */
  async pull(image: string, credentials: readonly RegistryCredentials[], signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const key = JSON.stringify([image, credentials]);
    const pull = this.#pulls.get(key) ?? this.#begin(image, credentials);
    this.#pulls.set(key, pull);
    pull.waiters += 1;
    try {
      await unlessAborted(pull.done, signal);
    } finally {
      pull.waiters -= 1;
      if (pull.waiters === 0) {
        this.#pulls.delete(key);
        pull.cancel.abort();
      }
    }
  }

  #begin(image: string, credentials: readonly RegistryCredentials[]): SharedPull {
    const cancel = new AbortController();
    return { cancel, waiters: 0, done: this.#limiter.run(() => this.#tryEach(image, credentials, cancel.signal)) };
  }

  /** A secret that the registry no longer accepts must keep neither a valid one nor an anonymous pull from being tried. */
  async #tryEach(image: string, credentials: readonly RegistryCredentials[], signal: AbortSignal): Promise<void> {
    const errors = new Set<string>();
    const stalled = new AbortController();
    for (const one of [...credentials, undefined]) {
      signal.throwIfAborted();
      try {
        const pull = () => this.#pullOnce(image, one, signal, stalled);
        return await (this.#options.privateImages?.recording(image, one, pull) ?? pull());
      } catch (error) {
        if (!(error instanceof EngineError) || error.code !== 'registry' || stalled.signal.aborted) throw error;
        if (one !== undefined || errors.size === 0) errors.add(error.message);
      }
    }
    throw new EngineError('registry', [...errors].join('; '));
  }

  async #pullOnce(
    image: string,
    credentials: RegistryCredentials | undefined,
    cancelled: AbortSignal,
    stalled: AbortController,
  ): Promise<void> {
    const { engine, world } = this.#options;
    const signal = AbortSignal.any([cancelled, stalled.signal]);
    let timer: Disposable | undefined;
    const onProgress = (): void => {
      timer?.[Symbol.dispose]();
      timer = world.timers.after(pullStallLimitMs, () => {
        const message = `the pull made no progress for ${pullStallLimitMs / 60_000} minutes and was cancelled`;
        stalled.abort(new EngineError('registry', message));
      });
    };
    onProgress();
    try {
      await unlessAborted(engine.pullImage(image, credentials, { signal, onProgress }), signal);
    } finally {
      timer?.[Symbol.dispose]();
    }
  }
}

/** Rejects with the signal's reason when it is aborted first. */
async function unlessAborted(work: Promise<void>, signal: AbortSignal): Promise<void> {
  const aborted = Promise.withResolvers<never>();
  const onAbort = (): void => aborted.reject(signal.reason);
  if (signal.aborted) onAbort();
  signal.addEventListener('abort', onAbort);
  try {
    await Promise.race([aborted.promise, work]);
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}
