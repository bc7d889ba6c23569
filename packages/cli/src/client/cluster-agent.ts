import { Agent, type RequestOptions } from 'node:https';
import type { Duplex } from 'node:stream';
import type { ConnectionOptions, TLSSocket } from 'node:tls';
import { CertificateTrust } from '@berth/world';
import type { ClusterAccess } from './kubeconfig.ts';
import type { SavedServer } from './saved-servers.ts';
import type { Route } from './server-routes.ts';

/** About the CPU time of a TLS handshake at both ends. */
const handshakeMs = 15;

/** After this time without a TCP connection, a server counts as not responding. */
const connectTimeoutMs = 10_000;

const routes = new WeakMap<Duplex, Route>();

/** How a connection reaches its server. Undefined if the kubeconfig lists no servers. */
export function routeOf(socket: Duplex): Route | undefined {
  return routes.get(socket);
}

/** Opens all connections of the command to a cluster's API. */
export class ClusterAgent extends Agent {
  readonly #access: ClusterAccess;
  readonly #closing = new AbortController();
  readonly #children: ClusterAgent[] = [];
  #trust: CertificateTrust | undefined;
  /** Later connections wait for the first, so that they find its route and its SSH connection. */
  #first: Promise<unknown> | undefined;
  /** Each function starts a read. Undefined while no read is in progress. */
  #waitingReads: (() => void)[] | undefined;
  #isSlow = false;

  constructor(access: ClusterAccess) {
    super({ keepAlive: true });
    this.#access = access;
  }

  /** An agent for other servers, which is closed with this one. */
  child(access: ClusterAccess): ClusterAgent {
    const child = new ClusterAgent(access);
    this.#children.push(child);
    return child;
  }

  /**
   * Runs concurrent reads one after another, because a near server answers them faster than it accepts a connection for
   * each. Once a slow response has delayed other reads, they all start at once.
   */
  async inTurn<T>(read: () => Promise<T>): Promise<T> {
    const waiting = this.#waitingReads ?? [];
    if (waiting === this.#waitingReads && !this.#isSlow) await new Promise<void>((start) => waiting.push(start));
    if (this.#isSlow) return await read();
    this.#waitingReads = waiting;
    const timer = setInterval(() => {
      this.#isSlow ||= waiting.length > 0;
      for (const start of waiting.splice(0)) start();
    }, handshakeMs);
    try {
      return await read();
    } finally {
      clearInterval(timer);
      if (waiting.length === 0) this.#waitingReads = undefined;
      waiting.shift()?.();
    }
  }

  override createConnection(
    options: RequestOptions,
    done?: (error: Error | null, socket: Duplex) => void,
  ): Duplex | undefined {
    const { ca, clientCertificate: cert, clientKey: key, servers } = this.#access;
    this.#trust ??= new CertificateTrust({ ca, cert, key });
    if (servers === undefined) return tuned(limited(this.#trust.connect(options as ConnectionOptions)));
    const connecting = this.#connect(servers, this.#trust);
    this.#first ??= connecting;
    connecting.then(
      (socket) => done?.(null, socket),
      (error: Error) => {
        this.#first = undefined;
        done?.(error, undefined as never);
      },
    );
    return undefined;
  }

  override destroy(): void {
    this.#closing.abort();
    for (const child of this.#children) child.destroy();
    super.destroy();
  }

  async #connect(servers: readonly SavedServer[], trust: CertificateTrust): Promise<TLSSocket> {
    await this.#first;
    const { connectToAny } = await import('./server-routes.ts');
    const { route, socket } = await connectToAny(servers, trust, this.#closing.signal);
    routes.set(socket, route);
    return tuned(socket);
  }
}

/** Where a firewall drops the packets, the kernel would keep trying for two minutes. */
function limited(socket: TLSSocket): TLSSocket {
  const fail = () => socket.connecting && socket.destroy(new Error(`no response within ${connectTimeoutMs / 1_000} s`));
  const timer = setTimeout(fail, connectTimeoutMs).unref();
  return socket.once('close', () => clearTimeout(timer));
}

function tuned(socket: TLSSocket): TLSSocket {
  return socket.setNoDelay().setKeepAlive(true, 1_000);
}
