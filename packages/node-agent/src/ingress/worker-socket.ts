import { once } from 'node:events';
import { access, chmod, mkdir, rm } from 'node:fs/promises';
import { createServer, type Server, type Socket } from 'node:net';
import { dirname } from 'node:path';

/** A connection with a longer line, or without an answer in this time, is closed. */
const lineLengthMax = 2048;
const waitLimitMs = 60_000;

/** A socket at which HAProxy's workers send the agent one line for each connection. */
export class WorkerSocket implements Disposable {
  readonly #path: string;
  readonly #onLine: (socket: Socket, line: string) => void;
  readonly #sockets = new Set<Socket>();
  #server: Server | undefined;

  /** `onLine` must end the connection. */
  constructor(path: string, onLine: (socket: Socket, line: string) => void) {
    this.#path = path;
    this.#onLine = onLine;
  }

  /** Stops until the next call of `listen`. */
  [Symbol.dispose](): void {
    this.#server?.close();
    this.#server = undefined;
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
    let line = '';
    this.#sockets.add(socket);
    socket.setTimeout(waitLimitMs, () => socket.destroy());
    socket.on('error', () => undefined).on('close', () => this.#sockets.delete(socket));
    socket.on('data', (part: Buffer) => {
      line += part.toString('latin1');
      if (line.length > lineLengthMax) socket.destroy();
      else if (line.endsWith('\n')) this.#onLine(socket.removeAllListeners('data'), line.trimEnd());
    });
  }
}
