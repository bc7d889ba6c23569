import { createSocket, type RemoteInfo, type Socket as UdpSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, isIP, type Socket } from 'node:net';
import type { World } from '@berth/world';
import { SharedSlots } from '../concurrency/shared-slots.ts';
import { framed, readFramed } from '../dns/dns-framing.ts';
import { respond } from './query-response.ts';
import { RateLimit, sourcePrefix } from './rate-limit.ts';
import type { Question, ZoneAnswer } from './zone-answer.ts';

/** Beyond this number, only prefixes with few connections get one, up to twice as many. Others are closed at once. */
const connectionsMax = 128;
/** A connection is closed after this time or this number of queries. */
const connectionMsMax = 10_000;
const queriesPerConnectionMax = 200;
/** While this many responses wait for the network, queries are dropped. */
const queuedResponsesMax = 1_000;

/** The sockets of the public name server. */
export class PublicListener {
  /** Queries by their result, since the caller has last cleared the map. */
  readonly counts: Map<string, number> = new Map();
  readonly #answer: (question: Question) => ZoneAnswer;
  readonly #world: World;
  readonly #slots = new SharedSlots({ shared: connectionsMax, guaranteed: 4 });
  readonly #limit: RateLimit;

  constructor(answer: (question: Question) => ZoneAnswer, world: World) {
    this.#answer = answer;
    this.#world = world;
    this.#limit = new RateLimit(Number.parseInt(world.random.uuid().slice(0, 8), 16));
  }

  /** Listens for UDP and TCP, or rejects and listens for neither. */
  async listen(address: string, port: number): Promise<Disposable> {
    using stack = new DisposableStack();
    const family = isIP(address);
    const udp = createSocket({ type: family === 6 ? 'udp6' : 'udp4' });
    const tcp = createServer({ noDelay: true }, (socket) => void this.#serve(socket));
    for (const each of [udp, tcp]) stack.defer(() => void each.close());
    udp.on('error', () => undefined).on('message', (message, from) => this.#receive(udp, message, from));
    await once(tcp.on('error', () => undefined).listen(port, address), 'listening');
    await once(udp.bind(port, address), 'listening');
    return stack.move();
  }

  #receive(udp: UdpSocket, message: Buffer, { address, port }: RemoteInfo): void {
    const canSend = port !== 0 && udp.getSendQueueCount() < queuedResponsesMax;
    const verdict = canSend ? this.#limit.admit(address, this.#world.clock.monotonicMs()) : 'drop';
    const response =
      verdict === 'drop' ? undefined : respond(message, verdict === 'answer' ? 'udp' : 'limited', this.#answer);
    this.#count(verdict === 'answer' ? response?.code : 'limited');
    if (response !== undefined) udp.send(response.bytes, port, address, () => undefined);
  }

  async #serve(socket: Socket): Promise<void> {
    using slot = this.#slots.take(sourcePrefix(socket.remoteAddress ?? ''));
    using _deadline = this.#world.timers.after(connectionMsMax, () => socket.destroy());
    socket.on('error', () => undefined);
    if (slot === undefined) this.#count('limited');
    else await this.#converse(socket).catch(() => undefined);
    socket.destroy();
  }

  async #converse(socket: Socket): Promise<void> {
    let count = 0;
    for await (const message of readFramed(socket)) {
      const response = respond(Buffer.from(message), 'tcp', this.#answer);
      this.#count(response?.code);
      if (response === undefined) return;
      // A client that does not read gets no further response.
      await new Promise((resolve) => socket.write(framed(response.bytes), resolve));
      if (++count === queriesPerConnectionMax) return;
    }
  }

  #count(result = 'ignored'): void {
    this.counts.set(result, (this.counts.get(result) ?? 0) + 1);
  }
}
