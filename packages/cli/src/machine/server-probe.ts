import { Agent, get } from 'node:https';

const answerTimeoutMs = 1_000;

/** Probes the readiness of one server over a keep-alive connection. */
export class ServerProbe implements Disposable {
  /** `host:port`. */
  readonly server: string;
  /** The result of the last probe; false before the first. */
  isReady = false;
  /** Consecutive probes that failed or got no response. */
  failures = 0;
  /** Consecutive probes that got no response. */
  timeouts = 0;
  #agent: Agent;
  #asking: Promise<void> | undefined;

  constructor(server: string, ca: string) {
    this.server = server;
    this.#agent = agentFor(ca);
  }

  /** Replaces the trusted CA for new connections. */
  trust(ca: string): void {
    const former = this.#agent;
    this.#agent = agentFor(ca);
    void this.#asking?.then(() => former.destroy());
    if (this.#asking === undefined) former.destroy();
  }

  /** Runs a probe and records the result. Concurrent calls share one request. */
  ask(): Promise<void> {
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = undefined;
    });
    return this.#asking;
  }

  [Symbol.dispose](): void {
    this.#agent.destroy();
  }

  async #ask(): Promise<void> {
    const code = await this.#answer();
    this.isReady = code === 200;
    this.failures = this.isReady ? 0 : this.failures + 1;
    this.timeouts = code === undefined ? this.timeouts + 1 : 0;
  }

  #answer(): Promise<number | undefined> {
    return new Promise((resolve) => {
      const options = { agent: this.#agent, timeout: answerTimeoutMs };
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
