import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { createServer, type Server, type Socket } from 'node:net';
import type { World } from '@berth/world';
import { SharedSlots } from '../concurrency/shared-slots.ts';
import type { Log } from '../logging/log.ts';
import { framed, readFramed } from './dns-framing.ts';
import type { DnsResponder } from './dns-responder.ts';
import { QueryPacer } from './query-pacer.ts';

/** A longer datagram is dropped, which bounds the memory of waiting queries. */
const queryBytesMax = 4096;
const idleMs = 10_000;
const connectionsMax = 256;
/** A client gets this many even when other clients have reached the limit. */
const connectionsPerClient = 4;

export interface DnsServerOptions {
  readonly address: string;
  /** 53 in production. It must be free for both UDP and TCP. */
  readonly port: number;
  readonly responder: DnsResponder;
  readonly world: World;
  readonly log: Log;
}

/**
 * The node's name server, over UDP and TCP at one address and port. The agent and its temporary server share that port,
 * so that one can open it before the other closes it.
 */
export class DnsServer implements AsyncDisposable {
  readonly #options: DnsServerOptions;
  readonly #udp: UdpSocket = createSocket({ type: 'udp4', reusePort: true, recvBufferSize: 4 * 2 ** 20 });
  readonly #pacer: QueryPacer;
  readonly #tcp: Server;
  readonly #connections = new Set<Socket>();
  readonly #slots = new SharedSlots({ shared: connectionsMax, guaranteed: connectionsPerClient });

  private constructor(options: DnsServerOptions) {
    this.#options = options;
    this.#pacer = new QueryPacer(options.world);
    this.#tcp = createServer((socket) => this.#serve(socket));
  }

  /** Rejects if the address does not exist, or another program uses it. */
  static async open(options: DnsServerOptions): Promise<DnsServer> {
    const server = new DnsServer(options);
    try {
      await server.#listen();
      return server;
    } catch (error) {
      await server[Symbol.asyncDispose]();
      throw error;
    }
  }

  get port(): number {
    return this.#udp.address().port;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const connection of this.#connections) connection.destroy();
    await new Promise<void>((resolve) => this.#tcp.close(() => resolve()));
    await new Promise<void>((resolve) => {
      this.#pacer[Symbol.dispose]();
      try {
        this.#udp.close(resolve);
      } catch {
        // It was never opened.
        resolve();
      }
    });
  }

  async #listen(): Promise<void> {
    const { address, port, log } = this.#options;
    await new Promise<void>((resolve, reject) => {
      this.#udp.once('error', reject);
      this.#udp.bind(port, address, () => resolve());
    });
    this.#udp.removeAllListeners('error');
    this.#udp.on('error', (error) => log.warn({ error }, 'DNS server socket failed'));
    this.#udp.on('message', (message, { address: client, port: from }) => {
      if (message.length > queryBytesMax) return;
      this.#pacer.add(client, () => {
        this.#options.responder
          .respond(message, false, client)
          .then((answer) => {
            if (answer !== undefined) this.#udp.send(answer, from, client, () => undefined);
          })
          .catch((error: unknown) => log.warn({ error }, 'cannot answer a DNS query'));
      });
    });
    await new Promise<void>((resolve, reject) => {
      this.#tcp.once('error', reject);
      this.#tcp.listen({ port: this.port, host: address, reusePort: true }, () => resolve());
    });
  }

  #serve(socket: Socket): void {
    const slot = this.#slots.take(socket.remoteAddress ?? '');
    if (slot === undefined) return void socket.destroy();
    socket.once('close', () => slot[Symbol.dispose]());
    this.#connections.add(socket);
    socket.setTimeout(idleMs, () => socket.destroy());
    socket.on('error', () => undefined);
    socket.once('close', () => this.#connections.delete(socket));
    const serve = async () => {
      for await (const message of readFramed(socket)) {
        const answer = await this.#options.responder.respond(message, true, socket.remoteAddress);
        if (answer === undefined) return;
        // A client that sends many queries at once, or reads no answers, delays only itself.
        await new Promise((resolve) => socket.write(framed(answer), () => setImmediate(resolve)));
      }
    };
    serve()
      .catch(() => undefined)
      .finally(() => socket.destroy());
  }
}
