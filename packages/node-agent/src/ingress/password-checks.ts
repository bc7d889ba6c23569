import { once } from 'node:events';
import { access, chmod, mkdir, rm } from 'node:fs/promises';
import { createServer, type Server, type Socket } from 'node:net';
import { dirname } from 'node:path';
import { hashFault, isCostly } from '@berth/proxy';
import type { World } from '@berth/world';
import { PasswordQueue } from './password-queue.ts';

/** A longer password is wrong. `htpasswd` has the same limit. */
const passwordBytesMax = 255;
/** A connection with a longer question, or without an answer in this time, is closed. */
const questionLengthMax = 2048;
const waitLimitMs = 60_000;

/**
 * Checks the passwords of basic authentication for HAProxy, which would serve no request while it computes a hash. A
 * question is the line `NAMESPACE CLIENT HASH HEXADECIMAL-PASSWORD`.
 */
export class PasswordChecks implements Disposable {
  readonly #path: string;
  readonly #world: Pick<World, 'clock' | 'timers'>;
  /** A check cannot be interrupted, so the costly hashes have a queue of their own. */
  readonly #queues = new Map<boolean, PasswordQueue>();
  readonly #sockets = new Set<Socket>();
  #server: Server | undefined;

  constructor(path: string, world: Pick<World, 'clock' | 'timers'>) {
    this.#path = path;
    this.#world = world;
  }

  /** Stops until the next call of `listen`. */
  [Symbol.dispose](): void {
    this.#server?.close();
    this.#server = undefined;
    for (const queue of this.#queues.values()) queue[Symbol.dispose]();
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
    const [namespace = '', client = '', hash = '', passwordHex = ''] = question.split(' ');
    if (hashFault(hash) !== undefined || passwordHex.length > 2 * passwordBytesMax) return void socket.end('denied\n');
    const queue = this.#queues.get(isCostly(hash)) ?? new PasswordQueue(this.#world);
    this.#queues.set(isCostly(hash), queue);
    queue.add(socket, namespace, client, { hash, passwordHex });
  }
}
