import { once } from 'node:events';
import { access, chmod, mkdir, rm } from 'node:fs/promises';
import { createServer, type Server, type Socket } from 'node:net';
import { dirname } from 'node:path';
import { hashFault } from '@berth/proxy';
import type { World } from '@berth/world';
import { passwordMatches } from './password-match.ts';

/** A longer password is wrong. `htpasswd` has the same limit. */
const passwordBytesMax = 255;
/** A connection with a longer question, or without an answer in this time, is closed. */
const questionLengthMax = 2048;
const waitLimitMs = 60_000;
/** Beyond these numbers in one namespace, a request gets 429. Requests with the same password share one check. */
const checksMax = 64;
const checksPerClientMax = 8;
const requestsPerCheckMax = 128;
/** A pause of the same length follows each turn, so the checks take at most half of one CPU. */
const turnMs = 4;

interface Check {
  readonly client: string;
  readonly steps: Generator<void, boolean>;
  readonly waiting: Set<Socket>;
}

/**
 * Checks the passwords of basic authentication for HAProxy, which would serve no request while it computes a hash. The
 * namespaces take turns. A question is the line `NAMESPACE CLIENT HASH HEXADECIMAL-PASSWORD`.
 */
export class PasswordChecks implements Disposable {
  readonly #path: string;
  readonly #world: Pick<World, 'clock' | 'timers'>;
  /** By namespace, in the order of their turns, and then by hash and password. */
  readonly #queues = new Map<string, Map<string, Check>>();
  readonly #sockets = new Set<Socket>();
  #server: Server | undefined;
  #turn: Disposable | undefined;

  constructor(path: string, world: Pick<World, 'clock' | 'timers'>) {
    this.#path = path;
    this.#world = world;
  }

  /** Stops until the next call of `listen`. */
  [Symbol.dispose](): void {
    this.#server?.close();
    this.#turn?.[Symbol.dispose]();
    this.#server = undefined;
    this.#turn = undefined;
    this.#queues.clear();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Creates the socket, unless it exists. Only root and the workers, whose root directory it is in, can reach it. */
  async listen(): Promise<void> {
    const exists = await access(this.#path).then(
      () => true,
      () => false,
    );
    if (exists && this.#server?.listening === true) return;
    this[Symbol.dispose]();
    await mkdir(dirname(this.#path), { recursive: true, mode: 0o700 });
    await chmod(dirname(this.#path), 0o711);
    await rm(this.#path, { force: true });
    // A connection that cannot be accepted fails its request.
    this.#server = createServer((socket) => this.#accept(socket)).on('error', () => undefined);
    await once(this.#server.listen({ path: this.#path, writableAll: true, backlog: 4096 }), 'listening');
  }

  #accept(socket: Socket): void {
    let question = '';
    this.#sockets.add(socket);
    socket.setTimeout(waitLimitMs, () => socket.destroy());
    socket.on('error', () => undefined).on('close', () => this.#sockets.delete(socket));
    socket.on('data', (part: Buffer) => {
      question += part.toString('latin1');
      if (question.length > questionLengthMax) socket.destroy();
      else if (question.endsWith('\n')) this.#enqueue(socket.removeAllListeners('data'), question.trimEnd());
    });
  }

  #enqueue(socket: Socket, question: string): void {
    const [namespace = '', client = '', hash = '', hex = ''] = question.split(' ');
    if (hashFault(hash) !== undefined || hex.length > 2 * passwordBytesMax) return void socket.end('denied\n');
    const queue = this.#queues.get(namespace) ?? new Map<string, Check>();
    const key = `${hash} ${hex}`;
    const known = queue.get(key);
    const isFull =
      queue.size >= checksMax ||
      [...queue.values()].filter((each) => each.client === client).length >= checksPerClientMax;
    if (known === undefined ? isFull : known.waiting.size >= requestsPerCheckMax) return void socket.end('busy\n');
    const check = known ?? {
      client,
      steps: passwordMatches(Buffer.from(hex, 'hex'), hash),
      waiting: new Set<Socket>(),
    };
    check.waiting.add(socket.on('close', () => check.waiting.delete(socket)));
    this.#queues.set(namespace, queue.set(key, check));
    this.#turn ??= this.#world.timers.after(0, () => this.#takeTurn());
  }

  #takeTurn(): void {
    const { clock, timers } = this.#world;
    const [next] = this.#queues;
    this.#turn = undefined;
    if (next === undefined) return;
    const [namespace, queue] = next;
    const endMs = clock.monotonicMs() + turnMs;
    for (const [key, { steps, waiting }] of queue) {
      let step = waiting.size === 0 ? steps.return(false) : steps.next();
      while (step.done !== true && clock.monotonicMs() < endMs) step = steps.next();
      if (step.done !== true) break;
      queue.delete(key);
      for (const socket of waiting) socket.end(step.value ? 'admitted\n' : 'denied\n');
    }
    this.#queues.delete(namespace);
    if (queue.size > 0) this.#queues.set(namespace, queue);
    this.#turn = timers.after(turnMs, () => this.#takeTurn());
  }
}
