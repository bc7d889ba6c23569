import { type ApiObject, nextBackoffDelay, type Stored } from '@berth/api';
import { parseExactJson } from '@berth/api/basics';
import { type Known, known, loading } from '../model/known.ts';
import { openSocket } from './api-request.ts';
import { listPages, type Selection, selectorQuery } from './object-pages.ts';
import { type ObjectSource, Published } from './object-source.ts';
import { afterFailure } from './read-failure.ts';

/** Changes within this interval are rendered together. */
const batchMs = 80;
const pauseMs = { min: 500, max: 15_000 } as const;
/** How long a watch stays open without subscribers, so that switching views does not list again. */
const lingerMs = 60_000;

interface WatchEvent<T> {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK' | 'ERROR';
  readonly object: T;
}

/** The objects of an API path, kept up to date by list and watch while there are subscribers. */
export class LiveObjects<T extends Stored<ApiObject>> implements ObjectSource<T> {
  readonly #selection: Selection;
  readonly #published = new Published<T>(loading);
  #objects = new Map<string, T>();
  #revision = '';
  #batchTimer: ReturnType<typeof setTimeout> | undefined;
  #lingering: ReturnType<typeof setTimeout> | undefined;
  #following: AbortController | undefined;

  constructor(selection: Selection) {
    this.#selection = selection;
  }

  get isFollowing(): boolean {
    return this.#following !== undefined;
  }

  read(): Known<readonly T[]> {
    return this.#published.read();
  }

  subscribe(listener: () => void): () => void {
    clearTimeout(this.#lingering);
    const leave = this.#published.subscribe(listener);
    if (this.#following === undefined) {
      this.#following = new AbortController();
      void this.#follow(this.#following.signal);
    }
    return () => {
      leave();
      if (!this.#published.isRead) this.#lingering = setTimeout(() => this.stop(), lingerMs);
    };
  }

  stop(): void {
    this.#following?.abort();
    this.#following = undefined;
  }

  async #follow(signal: AbortSignal): Promise<void> {
    let wait: number = pauseMs.min;
    while (!signal.aborted) {
      try {
        if (this.#revision === '') await this.#list(signal);
        const wasLive = await this.#watch(signal);
        // If the watch never opened, list again to find out why.
        if (!wasLive) this.#revision = '';
        if (wasLive) wait = pauseMs.min;
      } catch (error) {
        if (signal.aborted) return;
        this.#revision = '';
        this.#published.publish(afterFailure(error, this.read()));
      }
      await paused(wait, signal);
      wait = nextBackoffDelay(wait, pauseMs.max);
    }
  }

  async #list(signal: AbortSignal): Promise<void> {
    const objects = new Map<string, T>();
    // Read the server's local state, which works without a quorum. The watch delivers what is missing.
    for await (const { items, metadata } of listPages<T>(this.#selection, { resourceVersion: '0' }, signal)) {
      for (const item of items) objects.set(item.metadata.uid, item);
      this.#revision = metadata.resourceVersion ?? '';
    }
    this.#objects = objects;
    this.#show();
  }

  /** Resolves when the watch closes, to whether it had opened. */
  #watch(signal: AbortSignal): Promise<boolean> {
    const query = { watch: 'true', allowWatchBookmarks: 'true', resourceVersion: this.#revision };
    const socket = openSocket(this.#selection.path, { ...query, ...selectorQuery(this.#selection) });
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const leave = (): void => socket.close();
    let wasOpen = false;
    signal.addEventListener('abort', leave, { once: true });
    socket.addEventListener('open', () => {
      wasOpen = true;
    });
    socket.addEventListener('message', ({ data }) => this.#take(parseExactJson(String(data)) as WatchEvent<T>));
    socket.addEventListener('close', () => {
      signal.removeEventListener('abort', leave);
      resolve(wasOpen);
    });
    return promise;
  }

  #take({ object, type }: WatchEvent<T>): void {
    if (type === 'ERROR') {
      // Usually 410 Gone: the resourceVersion was compacted, so list again.
      this.#revision = '';
      return;
    }
    this.#revision = object.metadata.resourceVersion;
    if (type === 'BOOKMARK') return;
    if (type === 'DELETED') this.#objects.delete(object.metadata.uid);
    else this.#objects.set(object.metadata.uid, object);
    this.#batchTimer ??= setTimeout(() => this.#show(), batchMs);
  }

  #show(): void {
    clearTimeout(this.#batchTimer);
    this.#batchTimer = undefined;
    this.#published.publish(known([...this.#objects.values()]));
  }
}

export function paused(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    signal.addEventListener('abort', end);
  });
}
