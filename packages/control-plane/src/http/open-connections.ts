import type { Socket } from 'node:net';

/**
 * The connections of a listener. Node closes a listener only after all its connections have closed, and neither Fastify
 * nor grpc-js closes those that are still in the handshake or whose peer hangs.
 */
export class OpenConnections {
  readonly #sockets = new Set<Socket>();

  add(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
  }

  destroyAll(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}
