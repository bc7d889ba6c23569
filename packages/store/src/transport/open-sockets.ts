import { subscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';

/**
 * Tracks every TCP socket of this thread. Closing gRPC leaves some open: connections in their handshake and pending
 * connection attempts. They would keep the thread alive and make peers think that this member is still up.
 */
export class OpenSockets {
  readonly #sockets = new Set<Socket>();
  #closing: (() => void) | undefined;

  constructor() {
    const opened = (message: unknown): void => this.#add((message as { readonly socket: Socket }).socket);
    subscribe('net.client.socket', opened);
    subscribe('net.server.socket', opened);
  }

  /** Destroys all of them, and any that may still come. Resolves when there is none. */
  async close(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#closing = () => {
      if (this.#sockets.size === 0) resolve();
    };
    for (const socket of this.#sockets) socket.destroy();
    this.#closing();
    await promise;
  }

  #add(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once('close', () => {
      this.#sockets.delete(socket);
      this.#closing?.();
    });
    if (this.#closing !== undefined) socket.destroy();
  }
}
