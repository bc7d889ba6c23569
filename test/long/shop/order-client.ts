import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { shopHost } from './deployment.ts';

export interface Reply {
  readonly address: string;
  readonly method: 'GET' | 'POST';
  /** On the clock of `performance.now()`. */
  readonly startMs: number;
  readonly endMs: number;
  /** 0 without a response, and `body` is then the error. */
  readonly status: number;
  readonly body: string;
  readonly pod?: string;
  readonly version?: string;
}

interface RequestOptions {
  readonly host?: string;
  /** Makes the request an order. */
  readonly key?: string;
  readonly timeoutMs?: number;
}

export const hasSucceeded = ({ status }: Pick<Reply, 'status'>): boolean => status === 200 || status === 201;

export type Order = readonly [key: string, id: number];
type Differences = Record<'lost' | 'duplicated', readonly string[]>;

/**
 * An acknowledged key is lost if the database lacks it, or has it under another ID. A key is duplicated if it has
 * several IDs, in acknowledgements or in the database.
 */
export function compareOrders(acknowledged: readonly Order[], stored: readonly Order[]): Differences {
  const storedIds = new Map(stored);
  const repeated = (orders: readonly Order[]) =>
    [...Map.groupBy(orders, ([key]) => key)].filter(([, own]) => new Set(own.map(([, id]) => id)).size > 1);
  return {
    lost: [...new Set(acknowledged.filter(([key, id]) => storedIds.get(key) !== id).map(([key]) => key))],
    duplicated: [...new Set([...repeated(acknowledged), ...repeated(stored)].map(([key]) => key))],
  };
}

/** Calls the shop over HTTPS at the addresses of nodes, and records every reply and every acknowledged order. */
export class OrderClient implements Disposable {
  readonly replies: Reply[] = [];
  /** The ID that the shop has returned for each key. */
  readonly acknowledged: Map<string, number> = new Map();
  readonly #agent: Agent;

  constructor(certificate: string) {
    this.#agent = new Agent({ ca: certificate, keepAlive: true });
  }

  async send(address: string, path: string, options: RequestOptions = {}): Promise<Reply> {
    const { host = shopHost, key, timeoutMs = 8_000 } = options;
    const sent = { address, method: key === undefined ? 'GET' : 'POST', startMs: performance.now() } as const;
    const headers = { host, ...(key !== undefined && { 'idempotency-key': key }) };
    const signal = AbortSignal.timeout(timeoutMs);
    let reply: Reply;
    try {
      const outgoing = request({ host: address, method: sent.method, path, headers, signal, agent: this.#agent });
      const [response] = (await once(outgoing.end(), 'response')) as [IncomingMessage];
      const [pod, version] = [`${response.headers['shop-pod'] ?? ''}`, `${response.headers['shop-version'] ?? ''}`];
      const body = await text(response);
      reply = { ...sent, endMs: performance.now(), status: response.statusCode ?? 0, body, pod, version };
    } catch (error) {
      reply = { ...sent, endMs: performance.now(), status: 0, body: String(error) };
    }
    this.replies.push(reply);
    if (key !== undefined && reply.status === 201)
      this.acknowledged.set(key, (JSON.parse(reply.body) as { id: number }).id);
    return reply;
  }

  /**
   * Starts a reader and a buyer at each address, until the result is disposed. A buyer repeats its order with the same
   * key until it is acknowledged.
   */
  startCustomers(addresses: readonly string[], pauseMs = 100): AsyncDisposable {
    let isRunning = true;
    const repeat = async (step: () => Promise<unknown>): Promise<void> => {
      while (isRunning) {
        await step();
        await sleep(pauseMs);
      }
    };
    const customers = addresses.flatMap((address) => {
      let key: string | undefined;
      const order = async (): Promise<void> => {
        key ??= randomUUID();
        if (hasSucceeded(await this.send(address, '/orders?product=rope', { key }))) key = undefined;
      };
      return [repeat(order), repeat(() => this.send(address, '/products'))];
    });
    return {
      async [Symbol.asyncDispose]() {
        isRunning = false;
        await Promise.all(customers);
      },
    };
  }

  compare(stored: readonly Order[]): Differences {
    return compareOrders([...this.acknowledged], stored);
  }

  [Symbol.dispose](): void {
    this.#agent.destroy();
  }
}
