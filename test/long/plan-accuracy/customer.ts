import { get as getHttp, type IncomingMessage } from 'node:http';
import { get as getHttps } from 'node:https';
import { text } from 'node:stream/consumers';

export interface Site {
  /** The address of a node that stays up. */
  readonly address: string;
  readonly host: string;
  /** The certificates that a browser would accept. */
  readonly trusted: string[];
  readonly kind: 'shop' | 'stack';
}

const requestTimeoutMs = 5000;

/** Uses the application as its users do, with requests from outside. It knows nothing about Kubernetes objects. */
export class Customer {
  readonly #site: Site;
  /** The response that each URL of stored data gave before the change. */
  readonly #stored = new Map<string, string>();
  #orders = 0;

  constructor(site: Site) {
    this.#site = site;
  }

  /** Places the order that every later visit must find again. */
  async placeFirstOrder(): Promise<void> {
    for (const url of await this.#order('first')) this.#stored.set(url, await this.#get(url));
  }

  /** Rejects with the first thing that does not work. */
  async visit(): Promise<void> {
    const { host, kind } = this.#site;
    if (kind === 'shop') {
      await this.#expect(`https://${host}/`, 'Welcome to the shop');
      await this.#expect(`http://api.${host}:8000/cgi-bin/orders?get/first`, 'first');
    }
    for (const [url, body] of this.#stored) await this.#expect(url, body);
    // The worker needs a moment for an invoice, so the order is repeated until it has one.
    for (const url of await this.#order(`order-${this.#orders}`)) await this.#get(url);
  }

  /** Makes the next visit place an order that the worker has not seen. */
  startNewOrder(): void {
    this.#orders += 1;
  }

  /** Returns the URLs of the data that the order leads to. */
  async #order(id: string): Promise<readonly string[]> {
    const { host, kind } = this.#site;
    const origin = `${kind === 'shop' ? 'https' : 'http'}://${host}`;
    await this.#expect(`${origin}/cgi-bin/orders?put/${id}`, id);
    return [`${origin}/cgi-bin/orders?get/${id}`, ...(kind === 'shop' ? [`${origin}/invoices/${id}`] : [])];
  }

  async #expect(url: string, expected: string): Promise<void> {
    const body = await this.#get(url);
    if (body !== expected) throw new Error(`${url}: found "${body}", expected "${expected}"`);
  }

  async #get(url: string): Promise<string> {
    const { protocol, hostname, host, port, pathname, search } = new URL(url);
    const options = {
      ...{ host: this.#site.address, port, path: pathname + search, headers: { host }, agent: false },
      ...{ servername: hostname, ca: this.#site.trusted, signal: AbortSignal.timeout(requestTimeoutMs) },
    };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const request = (protocol === 'https:' ? getHttps : getHttp)(options, resolve);
      request.on('error', (cause) => reject(new Error(`${url}: ${cause.message}`, { cause })));
    });
    const body = await text(response);
    if (response.statusCode !== 200) throw new Error(`${url}: status ${response.statusCode}`);
    return body;
  }
}
