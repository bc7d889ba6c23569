import { createServer, type Server, type Socket } from 'node:net';
import { onSharedTick, type World } from '@berth/world';
import { ProxiedConnection } from './proxied-connection.ts';
import { ServerMonitor } from './server-monitor.ts';

export interface ApiProxyOptions {
  /** Default: loopback. */
  readonly address?: string;
  /** 0 lets the kernel choose. */
  readonly port: number;
  /** `host:port` of every server's API, in order of preference. */
  readonly servers: readonly string[];
  /** PEM of the cluster's CA. */
  readonly ca: string;
  readonly world: World;
  readonly probeIntervalMs?: number;
}

const defaultProbeIntervalMs = 500;
/** Probing pauses after this many rounds in which there was no client and every server was ready. */
const idleRoundsMax = 10;

/**
 * A local TCP proxy to a healthy server. TLS stays end to end. A connection goes to the first server that passes
 * `/readyz`. If none does, it goes to the first that accepts it, whose response then explains the problem. The
 * connections of a lost server are closed once another server is ready, so that their clients reconnect.
 */
export async function startApiProxy(options: ApiProxyOptions): Promise<RunningApiProxy> {
  const proxy = new ApiProxy(options);
  const port = await proxy.listen(options.port, options.address ?? '127.0.0.1');
  return { port, trust: (ca) => proxy.trust(ca), [Symbol.asyncDispose]: () => proxy.close() };
}

interface RunningApiProxy extends AsyncDisposable {
  readonly port: number;
  /** Replaces the trusted CA bundle (PEM), which holds both CAs during a rotation. */
  readonly trust: (ca: string) => void;
}

class ApiProxy {
  readonly #monitors: readonly ServerMonitor[];
  readonly #probing: Disposable;
  readonly #proxy: Server;
  readonly #connections = new Set<ProxiedConnection>();
  /** After a pause, clients wait until the probes have ended, or for at most two rounds. */
  readonly #waiting = new Set<Socket>();
  readonly #timers: World['timers'];
  #waitedRounds = 0;
  #idleRounds = 0;

  constructor({ ca, probeIntervalMs = defaultProbeIntervalMs, servers, world }: ApiProxyOptions) {
    this.#timers = world.timers;
    this.#monitors = servers.map((server) => new ServerMonitor(server, ca));
    this.#probing = onSharedTick(world.timers, probeIntervalMs, () => this.#check(probeIntervalMs));
    this.#proxy = createServer({ noDelay: true }, (client) => this.#accept(client));
    this.#check(0);
  }

  listen(port: number, host: string): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#proxy.once('error', reject);
      this.#proxy.listen(port, host, () => {
        const address = this.#proxy.address();
        resolve(typeof address === 'object' && address !== null ? address.port : port);
      });
    });
  }

  trust(ca: string): void {
    for (const monitor of this.#monitors) monitor.trust(ca);
  }

  async close(): Promise<void> {
    this.#probing[Symbol.dispose]();
    for (const monitor of this.#monitors) monitor[Symbol.dispose]();
    const closed = new Promise((resolve) => this.#proxy.close(resolve));
    for (const connection of this.#connections) connection.close();
    for (const client of this.#waiting) client.destroy();
    await closed;
  }

  #check(elapsedMs: number): void {
    if (this.#idleRounds > idleRoundsMax) return;
    if (++this.#waitedRounds > 1) this.#admitWaiting();
    const isIdle = this.#connections.size === 0 && this.#monitors.every(({ isReady }) => isReady);
    this.#idleRounds = isIdle ? this.#idleRounds + 1 : 0;
    for (const monitor of this.#monitors) void monitor.check(elapsedMs);
    const candidates = this.#candidates();
    if (candidates[0]?.isReady !== true) return;
    for (const connection of this.#connections) connection.reconsider(candidates);
  }

  #accept(client: Socket): void {
    const wasPaused = this.#idleRounds > idleRoundsMax;
    const mustWait = wasPaused || this.#waiting.size > 0;
    this.#idleRounds = 0;
    this.#waiting.add(client.on('error', () => client.destroy()));
    if (!mustWait) this.#admitWaiting();
    if (!wasPaused) return;
    this.#waitedRounds = 0;
    void Promise.all(this.#monitors.map((monitor) => monitor.check(0))).then(() => this.#admitWaiting());
  }

  #admitWaiting(): void {
    for (const client of this.#waiting) {
      if (client.destroyed) continue;
      const connection = new ProxiedConnection(client, this.#candidates(), this.#timers);
      this.#connections.add(connection);
      client.once('close', () => this.#connections.delete(connection));
    }
    this.#waiting.clear();
  }

  /** The servers in the order in which a new connection tries them. */
  #candidates(): readonly ServerMonitor[] {
    const rank = ({ isLost, isReady }: ServerMonitor): number => (isReady ? 0 : 1 + Number(isLost));
    return this.#monitors.toSorted((left, right) => rank(left) - rank(right));
  }
}
