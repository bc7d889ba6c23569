import type { Socket } from 'node:net';

/**
 * What a listener has accepted. Node closes a listener only when all its connections have ended, and neither fastify nor grpc-js ends those
 * that are still in their handshake, or whose peer hangs and never closes its side.
 */
export class OpenConnections {
  readonly #sockets = new Set<Socket>();

  add(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
  }

  cutAll(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}
