import { Agent, get } from 'node:https';
import { createServer } from 'node:net';

/** Probes the readiness of one server over a keep-alive connection. */
export class ServerProbe implements Disposable {
  /** `host:port`. */
  readonly server: string;
  /** The result of the last probe; false before the first. */
  isReady = false;
  /** Consecutive probes that failed or got no response. */
  failures = 0;
  readonly #timeoutMs: number;
  #agent: Agent;
  #asking: Promise<boolean> | undefined;

  constructor(server: string, ca: string, { timeoutMs }: { readonly timeoutMs: number } = { timeoutMs: 1_000 }) {
    this.server = server;
    this.#timeoutMs = timeoutMs;
    this.#agent = agentFor(ca);
  }

  /** Replaces the trusted CA for new connections. */
  trust(ca: string): void {
    const former = this.#agent;
    this.#agent = agentFor(ca);
    void this.#asking?.then(() => former.destroy());
    if (this.#asking === undefined) former.destroy();
  }

  /** Runs a probe, records the result, and returns whether there was a response. Concurrent calls share one request. */
  ask(): Promise<boolean> {
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = undefined;
    });
    return this.#asking;
  }

  [Symbol.dispose](): void {
    this.#agent.destroy();
  }

  async #ask(): Promise<boolean> {
    const code = await this.#answer();
    this.isReady = code === 200;
    this.failures = this.isReady ? 0 : this.failures + 1;
    return code !== undefined;
  }

  #answer(): Promise<number | undefined> {
    return new Promise((resolve) => {
      const options = { agent: this.#agent, timeout: this.#timeoutMs };
      const request = get(`https://${this.server}/readyz`, options, (response) => {
        response.resume();
        resolve(response.statusCode);
      });
      // After CPU starvation, the timeout and the response may be ready together. Let the response win.
      request.on('timeout', () => setImmediate(() => request.destroy(new Error('no response'))));
      request.on('error', () => resolve(undefined));
    });
  }
}

function agentFor(ca: string): Agent {
  return new Agent({ ca, keepAlive: true, maxSockets: 1 });
}

/** Whether this process could listen there. */
export function isFreePort(address: string, port: number): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const probe = createServer();
  probe.once('error', () => resolve(false));
  probe.listen(port, address, () => probe.close(() => resolve(true)));
  return promise;
}
