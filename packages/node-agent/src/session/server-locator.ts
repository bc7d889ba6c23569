import { addressOfUrl, candidateAddresses } from '@berth/api';
import { messageOf, type Timers } from '@berth/world';
import type { KnownServer, ServerList, WorkingAddress } from '../identity/node-identity.ts';
import type { Log } from '../logging/log.ts';
import type { KnownServers } from './known-servers.ts';
import type { ServerHandshake } from './server-handshake.ts';

/** The next candidate is tried when the previous one has failed, or has not responded for this long. */
const headStartMs = 500;
/** The least time between two searches for one port. */
const searchGapMs = 2000;
/** A port that was found at its advertised address is searched again only after a connection has failed. */
const repeatMs = { missing: 10_000, translated: 60_000 };

export interface ServerLocatorOptions {
  readonly known: Pick<KnownServers, 'list' | 'learn' | 'translate'>;
  /** The agent's `--server`. */
  readonly urls: readonly string[];
  readonly handshake: ServerHandshake;
  readonly timers: Timers;
  readonly log: Log;
}

/** The search for one port of a server. */
interface Search {
  readonly name: string;
  readonly advertised: string;
  readonly candidates: readonly string[];
  readonly stop: AbortController;
  repeat?: () => void;
  isMissing?: boolean;
}

/**
 * Finds the address at which this node reaches each server. Connections use the address that last worked, and the
 * search runs beside them, so that a dead candidate never delays a failover.
 */
export class ServerLocator implements Disposable {
  readonly #options: ServerLocatorOptions;
  readonly #listeners = new Set<() => void>();
  #searches: readonly Search[] = [];
  #isClosed = false;

  constructor(options: ServerLocatorOptions) {
    this.#options = options;
    this.#plan();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const { stop } of this.#searches) stop.abort();
  }

  /** The servers with the addresses to connect to. Those that were not found come last. */
  get list(): ServerList {
    const { current, former } = this.#options.known.list;
    const rank = ({ apiAddress }: KnownServer) => Number(this.isMissing(apiAddress));
    const located = current
      .toSorted((a, b) => rank(a) - rank(b))
      .map(({ name, apiAddress, gatewayAddress }) => ({
        name,
        apiAddress: this.addressOf(apiAddress),
        gatewayAddress: this.addressOf(gatewayAddress),
      }));
    return { current: located, former };
  }

  get translations(): Readonly<Record<string, WorkingAddress>> {
    return this.#options.known.list.translations ?? {};
  }

  /** The address to connect to, for an address that a server advertises. */
  addressOf(advertised: string): string {
    return this.translations[advertised]?.address ?? advertised;
  }

  /** Whether no candidate responded in the last search. */
  isMissing(advertised: string): boolean {
    return this.#searches.some((search) => search.advertised === advertised && search.isMissing);
  }

  learn(servers: readonly KnownServer[]): void {
    this.#options.known.learn(servers);
    this.#plan();
  }

  /** Call when a connection to an address has failed. Its server is searched again. */
  failed(address: string): void {
    const name = this.#searches.find(({ advertised }) => this.addressOf(advertised) === address)?.name;
    for (const search of this.#searches) if (search.name === name) search.repeat?.();
  }

  /** The listener is called when `translations` or `isMissing` may have changed. */
  onChange(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => this.#listeners.delete(listener) };
  }

  #plan(): void {
    if (this.#isClosed) return;
    const { known, urls } = this.#options;
    const given = urls.filter((url) => URL.canParse(url)).map((url) => addressOfUrl(new URL(url)));
    const { current } = known.list;
    const before = this.#searches;
    const wanted = current.flatMap((server) =>
      (['apiAddress', 'gatewayAddress'] as const).map((port): Search => {
        const { name } = server;
        const candidates = candidateAddresses(server, port, given, current);
        const running = before.find((each) => each.name === name && each.candidates.join() === candidates.join());
        return running ?? { name, advertised: server[port], candidates, stop: new AbortController() };
      }),
    );
    // If only some servers have a choice, the node must still learn which of the others it cannot reach.
    this.#searches = wanted.some(({ candidates }) => candidates.length > 1) ? wanted : [];
    for (const search of before) if (!this.#searches.includes(search)) search.stop.abort();
    for (const search of this.#searches) if (!before.includes(search)) void this.#follow(search);
    if (Object.keys(this.translations).length > 0) this.#publish(this.translations);
  }

  async #follow(search: Search): Promise<void> {
    const { timers } = this.#options;
    const { signal } = search.stop;
    signal.addEventListener('abort', () => search.repeat?.());
    while (!signal.aborted) {
      const found = await this.#find(search);
      if (signal.aborted) return;
      const due = Promise.withResolvers<void>();
      search.repeat = due.resolve;
      this.#record(search, found);
      const isSettled = !search.isMissing && this.addressOf(search.advertised) === search.advertised;
      using _timer = isSettled
        ? undefined
        : timers.after(repeatMs[search.isMissing ? 'missing' : 'translated'], due.resolve);
      await Promise.all([due.promise, timers.sleep(searchGapMs, signal).catch(() => undefined)]);
    }
  }

  /** The first candidate that responds, or each candidate with the cause of its failure. */
  async #find({ name, candidates, stop }: Search): Promise<WorkingAddress | string[]> {
    const { handshake, timers } = this.#options;
    const done = new AbortController();
    const signal = AbortSignal.any([done.signal, stop.signal]);
    const failures: string[] = [];
    const attempts: Promise<unknown>[] = [];
    let found: WorkingAddress | undefined;
    for (const address of candidates) {
      if (signal.aborted) break;
      const attempt = handshake(name, address, signal).then(
        (ip) => {
          found ??= { address, ip };
          done.abort();
        },
        (error: unknown) => failures.push(`${address}: ${messageOf(error)}`),
      );
      attempts.push(attempt);
      await Promise.race([attempt, timers.sleep(headStartMs, signal).catch(() => undefined)]);
    }
    await Promise.all(attempts);
    done.abort();
    return found ?? failures;
  }

  /** A server that is down keeps the address that last worked. */
  #record(search: Search, found: WorkingAddress | string[]): void {
    const { log } = this.#options;
    const { name: server, advertised, isMissing: wasMissing } = search;
    search.isMissing = Array.isArray(found);
    if (Array.isArray(found)) {
      if (wasMissing) return;
      log.warn({ server, failures: found }, 'the server responds at none of its addresses');
      this.#publish(this.translations);
      return;
    }
    const { address, ip } = found;
    const hasMoved = address !== this.addressOf(advertised);
    if (!hasMoved && !wasMissing && ip === (this.translations[advertised]?.ip ?? ip)) return;
    log.info({ server, advertised, address }, 'found an address of the server');
    this.#publish({ ...this.translations, [advertised]: found });
  }

  /** Leaves out the addresses that are no longer candidates. */
  #publish(translations: Readonly<Record<string, WorkingAddress>>): void {
    const kept = Object.entries(translations).filter(
      ([from, { address }]) =>
        from !== address &&
        this.#searches.some(({ advertised, candidates }) => advertised === from && candidates.includes(address)),
    );
    this.#options.known.translate(Object.fromEntries(kept));
    for (const listener of this.#listeners) listener();
  }
}
