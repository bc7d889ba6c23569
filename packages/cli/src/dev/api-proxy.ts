import { connect, createServer, type Server, type Socket } from 'node:net';
import type { World } from '@berth/world';
import { ServerProbe } from '../machine/server-probe.ts';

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
const connectTimeoutMs = 500;
/** The timeout for the last candidate. It is longer because a failure drops the client, and busy machines are slow. */
const lastConnectTimeoutMs = 10_000;
/**
 * After this many unanswered probes while another server is ready, a server's connections are closed so that its
 * clients reconnect elsewhere.
 */
const timeoutsMax = 2;
/**
 * The limit for a server that responds but is not ready. It usually lost the leader only briefly, and exec and log
 * streams need no leader.
 */
const failuresMax = 20;

/**
 * A local TCP proxy to a healthy server. TLS stays end to end. A connection goes to the first server that passes
 * `/readyz`. If none does, it goes to the first that accepts it, whose response then explains the problem.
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
  readonly #probes: readonly ServerProbe[];
  readonly #probing: Disposable;
  readonly #timers: World['timers'];
  readonly #proxy: Server;
  /** Open client connections, each with its upstream server once connected. */
  readonly #clients = new Map<Socket, string | undefined>();

  constructor({ ca, probeIntervalMs = defaultProbeIntervalMs, servers, world }: ApiProxyOptions) {
    this.#probes = servers.map((server) => new ServerProbe(server, ca));
    this.#timers = world.timers;
    this.#probing = world.timers.every(probeIntervalMs, () => void this.#probe());
    this.#proxy = createServer({ pauseOnConnect: true }, (client) => this.#accept(client));
    void this.#probe();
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
    for (const probe of this.#probes) probe.trust(ca);
  }

  async close(): Promise<void> {
    this.#probing[Symbol.dispose]();
    for (const probe of this.#probes) probe[Symbol.dispose]();
    const closed = new Promise((resolve) => this.#proxy.close(resolve));
    for (const client of this.#clients.keys()) client.destroy();
    await closed;
  }

  async #probe(): Promise<void> {
    await Promise.all(this.#probes.map((probe) => probe.ask()));
    if (!this.#probes.some(({ isReady }) => isReady)) return;
    const lost = new Set(
      this.#probes
        .filter(({ failures, timeouts }) => timeouts >= timeoutsMax || failures >= failuresMax)
        .map(({ server }) => server),
    );
    for (const [client, server] of this.#clients) if (server !== undefined && lost.has(server)) client.destroy();
  }

  #accept(client: Socket): void {
    this.#clients.set(client, undefined);
    client.on('close', () => this.#clients.delete(client));
    client.on('error', () => client.destroy());
    const ready = this.#probes.filter(({ isReady }) => isReady);
    const others = this.#probes.filter(({ isReady }) => !isReady);
    this.#pass(
      client,
      [...ready, ...others].map(({ server }) => server),
    );
  }

  /** Tries the servers one after the other until one accepts. */
  #pass(client: Socket, [server, ...others]: readonly string[]): void {
    if (server === undefined || client.destroyed) {
      client.destroy();
      return;
    }
    const { hostname, port } = new URL(`tcp://${server}`);
    const upstream = connect({ host: hostname, port: Number(port) });
    const leave = (): void => void upstream.destroy();
    client.once('close', leave);
    const tryNext = (): void => {
      client.off('close', leave);
      this.#pass(client, others);
    };
    const timeoutMs = others.length === 0 ? lastConnectTimeoutMs : connectTimeoutMs;
    const connectTimer = this.#timers.after(timeoutMs, () => upstream.destroy(new Error('no response')));
    upstream.once('close', () => connectTimer[Symbol.dispose]());
    upstream.once('error', tryNext);
    upstream.once('connect', () => {
      connectTimer[Symbol.dispose]();
      upstream.off('error', tryNext);
      upstream.on('error', () => client.destroy());
      upstream.once('close', () => client.destroy());
      this.#clients.set(client, server);
      client.pipe(upstream);
      upstream.pipe(client);
    });
  }
}
