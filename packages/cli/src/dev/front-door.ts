import { connect, createServer, type Server, type Socket } from 'node:net';
import type { World } from '@berth/world';
import { ServerProbe } from './server-probe.ts';

export interface FrontDoorOptions {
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

const usualProbeIntervalMs = 500;
const connectTimeoutMs = 500;
/** The timeout for the last candidate. It is longer because a failure drops the client, and busy machines are slow. */
const lastConnectTimeoutMs = 10_000;
/**
 * After this many unanswered probes while another server is ready, a server's connections are closed so that its
 * clients reconnect elsewhere.
 */
const silencesMax = 2;
/**
 * The limit for a server that responds but is not ready. It usually lost the leader only briefly, and exec and log
 * streams need no leader.
 */
const refusalsMax = 20;

/**
 * A local TCP proxy to a healthy server. TLS stays end to end. A connection goes to the first server that passes
 * `/readyz`. If none does, it goes to the first that accepts it, whose response then explains the problem.
 */
export async function openFrontDoor(options: FrontDoorOptions): Promise<OpenFrontDoor> {
  const door = new FrontDoor(options);
  const port = await door.listen(options.port, options.address ?? '127.0.0.1');
  return { port, trust: (ca) => door.trust(ca), [Symbol.asyncDispose]: () => door.close() };
}

interface OpenFrontDoor extends AsyncDisposable {
  readonly port: number;
  /** Replaces the trusted CA bundle (PEM), which holds both CAs during a rotation. */
  readonly trust: (ca: string) => void;
}

class FrontDoor {
  readonly #probes: readonly ServerProbe[];
  readonly #probing: Disposable;
  readonly #timers: World['timers'];
  readonly #door: Server;
  /** Open client connections, each with its upstream server once connected. */
  readonly #clients = new Map<Socket, string | undefined>();

  constructor({ ca, probeIntervalMs = usualProbeIntervalMs, servers, world }: FrontDoorOptions) {
    this.#probes = servers.map((server) => new ServerProbe(server, ca));
    this.#timers = world.timers;
    this.#probing = world.timers.every(probeIntervalMs, () => void this.#probe());
    this.#door = createServer({ pauseOnConnect: true }, (client) => this.#welcome(client));
    void this.#probe();
  }

  listen(port: number, host: string): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#door.once('error', reject);
      this.#door.listen(port, host, () => {
        const address = this.#door.address();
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
    const closed = new Promise((resolve) => this.#door.close(resolve));
    for (const client of this.#clients.keys()) client.destroy();
    await closed;
  }

  async #probe(): Promise<void> {
    await Promise.all(this.#probes.map((probe) => probe.ask()));
    if (!this.#probes.some(({ isReady }) => isReady)) return;
    const lost = new Set(
      this.#probes
        .filter(({ failures, silences }) => silences >= silencesMax || failures >= refusalsMax)
        .map(({ server }) => server),
    );
    for (const [client, server] of this.#clients) if (server !== undefined && lost.has(server)) client.destroy();
  }

  #welcome(client: Socket): void {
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
    const patience = this.#timers.after(timeoutMs, () => upstream.destroy(new Error('no response')));
    upstream.once('close', () => patience[Symbol.dispose]());
    upstream.once('error', tryNext);
    upstream.once('connect', () => {
      patience[Symbol.dispose]();
      upstream.off('error', tryNext);
      upstream.on('error', () => client.destroy());
      upstream.once('close', () => client.destroy());
      this.#clients.set(client, server);
      client.pipe(upstream);
      upstream.pipe(client);
    });
  }
}
