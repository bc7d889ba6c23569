import type { Socket } from 'node:net';
import { hashFault, isCostly } from '@berth/proxy';
import type { World } from '@berth/world';
import { PasswordQueue } from './password-queue.ts';
import { WorkerSocket } from './worker-socket.ts';

/** A longer password is wrong. `htpasswd` has the same limit. */
const passwordBytesMax = 255;

/**
 * Checks the passwords of basic authentication for HAProxy, which would serve no request while it computes a hash. A
 * question is the line `NAMESPACE CLIENT HASH HEXADECIMAL-PASSWORD`.
 */
export class PasswordChecks implements Disposable {
  readonly #socket: WorkerSocket;
  readonly #world: Pick<World, 'clock' | 'timers'>;
  /** A check cannot be interrupted, so the costly hashes have a queue of their own. */
  readonly #queues = new Map<boolean, PasswordQueue>();

  constructor(path: string, world: Pick<World, 'clock' | 'timers'>) {
    this.#socket = new WorkerSocket(path, (socket, question) => this.#enqueue(socket, question));
    this.#world = world;
  }

  /** Stops until the next call of `listen`. */
  [Symbol.dispose](): void {
    this.#socket[Symbol.dispose]();
    for (const queue of this.#queues.values()) queue[Symbol.dispose]();
    this.#queues.clear();
  }

  listen(): Promise<void> {
    return this.#socket.listen();
  }

  #enqueue(socket: Socket, question: string): void {
    const [namespace = '', client = '', hash = '', passwordHex = ''] = question.split(' ');
    if (hashFault(hash) !== undefined || passwordHex.length > 2 * passwordBytesMax) return void socket.end('denied\n');
    const queue = this.#queues.get(isCostly(hash)) ?? new PasswordQueue(this.#world);
    this.#queues.set(isCostly(hash), queue);
    queue.add(socket, namespace, client, { hash, passwordHex });
  }
}
