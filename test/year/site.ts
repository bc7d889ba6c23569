import { hash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { poll } from '@berth/testing';
import type { Facts } from './checks.ts';

export const siteHost = 'orders.test';

/** An attempt that hangs for this long after the limit is an error. */
const attemptMsMax = 60_000;

/** Repeats `attempt` until it has a result, and returns undefined if it has none in time. */
export async function within<T>(
  limitMs: number,
  signal: AbortSignal,
  attempt: () => Promise<T | undefined> | T | undefined,
  pauseMs = 200,
): Promise<T | undefined> {
  const endMs = performance.now() + limitMs;
  return await poll({
    what: 'the last attempt ends',
    withinMs: limitMs + attemptMsMax,
    attempt,
    condition: (result) => result !== undefined || performance.now() >= endMs,
    pause: () => sleep(pauseMs, undefined, { signal }),
  });
}

/** The application as a visitor sees it, through Berth's proxy and nginx. */
export class Site {
  readonly #address: string;
  readonly #ca: string;
  readonly #signal: AbortSignal;
  readonly #headers: OutgoingHttpHeaders;

  constructor(address: string, ca: string, signal: AbortSignal, headers: OutgoingHttpHeaders = { host: siteHost }) {
    this.#headers = headers;
    this.#address = address;
    this.#ca = ca;
    this.#signal = signal;
  }

  /** The same site through the proxy of another machine. */
  at(address: string): Site {
    return new Site(address, this.#ca, this.#signal);
  }

  /** A preview on the same machine. */
  preview(host: string, password: string): Site {
    return new Site(this.#address, this.#ca, this.#signal, {
      host,
      authorization: `Basic ${btoa(`preview:${password}`)}`,
    });
  }

  /** The first successful response. It is never repeated, so an outdated one is not hidden. */
  read<T>(path: string, limitMs = 10_000): Promise<T | undefined> {
    return within(limitMs, this.#signal, () => this.#send<T>('GET', path).catch(() => undefined));
  }

  /** What the services run with. The facts of one that does not answer are missing. */
  async facts(limitMs?: number): Promise<Facts> {
    const parts = ['proxy', 'web', 'worker'].map((service) => this.read<Facts>(`/facts/${service}`, limitMs));
    return Object.assign({}, ...(await Promise.all(parts)));
  }

  /** Stores a file in the named volume, and returns its entry in the fact `uploads`. */
  async upload(sizeMiB: number): Promise<string> {
    const content = randomBytes(sizeMiB * 2 ** 20);
    await this.#send('PUT', '/uploads', content);
    return hash('sha1', content);
  }

  async #send<T>(method: string, path: string, body?: Buffer): Promise<T> {
    const signal = AbortSignal.timeout(body === undefined ? 4_000 : 60_000);
    const target = { host: this.#address, ca: this.#ca, headers: this.#headers };
    const outgoing = request({ ...target, method, path, agent: false, signal });
    const [response] = (await once(outgoing.end(body), 'response')) as [IncomingMessage];
    const [status = 0, content] = [response.statusCode, await text(response)];
    if (status >= 300) throw new Error(`${method} ${path} got the status ${status}: ${content}`);
    return JSON.parse(content) as T;
  }
}
