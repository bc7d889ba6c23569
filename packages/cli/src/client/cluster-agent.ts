import { Agent, type RequestOptions } from 'node:https';
import type { Duplex } from 'node:stream';
import type { ConnectionOptions, TLSSocket } from 'node:tls';
import { CertificateTrust } from '@berth/world';
import type { ClusterAccess } from './kubeconfig.ts';
import { type PipelinedRequest, type PipelinedResponse, RequestPipeline } from './request-pipeline.ts';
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
  #pipeline: RequestPipeline | undefined;
  #openingPipeline: Promise<RequestPipeline> | undefined;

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

  /**
   * Sends a short request that can be repeated. These share one connection to a saved server, because each further one
   * would cost two round trips and an `ssh` process. Resolves with undefined if the request needs an ordinary connection.
   */
  async pipelined(request: PipelinedRequest): Promise<PipelinedResponse | undefined> {
    if (this.#access.servers === undefined) return undefined;
    if (this.#pipeline?.isOpen) return await this.#pipeline.send(request);
    this.#openingPipeline ??= this.#connectToSaved(this.#access.servers)
      .then((socket) => {
        this.#pipeline = new RequestPipeline(socket);
        return this.#pipeline;
      })
      .finally(() => {
        this.#openingPipeline = undefined;
      });
    return await (await this.#openingPipeline).send(request);
  }

  override createConnection(
    options: RequestOptions,
    done?: (error: Error | null, socket: Duplex) => void,
  ): Duplex | undefined {
    const { servers } = this.#access;
    if (servers === undefined) return tuned(limited(this.#ownTrust().connect(options as ConnectionOptions)));
    const idle = this.#pipeline?.release();
    if (idle !== undefined) {
      this.#pipeline = undefined;
      return idle;
    }
    this.#connectToSaved(servers).then(
      (socket) => done?.(null, socket),
      (error: Error) => done?.(error, undefined as never),
    );
    return undefined;
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  override destroy(): void {
    this.#closing.abort();
    this.#pipeline?.close();
    for (const child of this.#children) child.destroy();
    super.destroy();
  }

  #ownTrust(): CertificateTrust {
    const { ca, clientCertificate: cert, clientKey: key } = this.#access;
    this.#trust ??= new CertificateTrust({ ca, cert, key });
    return this.#trust;
  }

  #connectToSaved(servers: readonly SavedServer[]): Promise<TLSSocket> {
    const connecting = this.#connect(servers, this.#ownTrust());
    this.#first ??= connecting;
    return connecting.catch((error: unknown) => {
      this.#first = undefined;
      throw error;
    });
  }

  async #connect(servers: readonly SavedServer[], trust: CertificateTrust): Promise<TLSSocket> {
    await this.#first;
    const { connectToAny } = await import('./server-routes.ts');
    const { route, socket } = await connectToAny(servers, trust, this.#closing.signal, this.#access.search);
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
