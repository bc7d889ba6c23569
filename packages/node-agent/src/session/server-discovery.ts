import { nextBackoffDelay } from '@berth/api';
import type { World } from '@berth/world';
import { messageOf } from '../engine/engine-error.ts';
import type { Log } from '../logging/log.ts';
import type { KnownServers } from './known-servers.ts';

const pauseMsMin = 5000;
const pauseMsMax = 300_000;

export interface ServerDiscoveryOptions {
  /** The server URLs (`https://host:port`) from the command line. */
  readonly urls: readonly string[];
  readonly knownServers: Pick<KnownServers, 'list'>;
  /** Queries these servers in order for the server list. Rejects if none responds. */
  readonly ask: (urls: readonly string[]) => Promise<void>;
  readonly world: World;
  readonly log: Log;
}

/**
 * The fallback when no known server is reachable: the command line may name others, for example after all servers have
 * moved. Each query makes the cluster issue a certificate, so queries back off exponentially.
 */
export class ServerDiscovery implements AsyncDisposable {
  readonly #options: ServerDiscoveryOptions;
  #asking: Promise<void> | undefined;
  #notBeforeMs = Number.NEGATIVE_INFINITY;
  #pauseMs = pauseMsMin;

  constructor(options: ServerDiscoveryOptions) {
    this.#options = options;
  }

  /** Call when no known server responds. Does nothing if the command line names no other server. */
  begin(): void {
    const { world } = this.#options;
    const urls = this.#unknownUrls();
    const nowMs = world.clock.monotonicMs();
    if (this.#asking !== undefined || urls.length === 0 || nowMs < this.#notBeforeMs) return;
    this.#notBeforeMs = nowMs + this.#pauseMs;
    this.#pauseMs = nextBackoffDelay(this.#pauseMs, pauseMsMax);
    this.#asking = this.#ask(urls).finally(() => {
      this.#asking = undefined;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#asking;
  }

  #unknownUrls(): readonly string[] {
    const { current, former } = this.#options.knownServers.list;
    const known = new Set([...current, ...former].map(({ apiAddress }) => apiAddress));
    return this.#options.urls.filter((url) => URL.canParse(url) && !known.has(new URL(url).host));
  }

  async #ask(urls: readonly string[]): Promise<void> {
    const { ask, log } = this.#options;
    try {
      await ask(urls);
      log.info({ urls }, 'discovered servers through the addresses on the command line');
    } catch (error) {
      log.warn({ urls, error: messageOf(error) }, 'no server is reachable, including those on the command line');
    }
  }
}
