import type { WebSocket } from 'ws';
import type { StreamedResponse } from '../http/response-stream.ts';
import type { AcceptedWebSocket } from './web-socket.ts';

/** Above this many buffered bytes, `send` waits for the client. */
const waitingBytes = 256 * 1024;

/** A streamed response as WebSocket messages. Messages from the client are ignored. */
export class WebSocketResponse implements StreamedResponse {
  readonly #socket: WebSocket;
  readonly #form: 'text' | 'binary' | 'base64';
  readonly #bytesMax: number;

  constructor({ protocol, socket }: AcceptedWebSocket, form: 'text' | 'binary', bytesMax: number) {
    this.#socket = socket;
    this.#form = protocol.startsWith('base64.') ? 'base64' : form;
    this.#bytesMax = bytesMax;
  }

  get isGone(): boolean {
    return this.#socket.readyState !== this.#socket.OPEN;
  }

  offer(...pieces: readonly Uint8Array[]): boolean {
    if (this.isGone || this.#socket.bufferedAmount > this.#bytesMax) return false;
    for (const bytes of pieces) this.#send(bytes, () => undefined);
    return true;
  }

  async send(bytes: Uint8Array): Promise<boolean> {
    if (this.isGone) return false;
    if (this.#socket.bufferedAmount < waitingBytes) this.#send(bytes, () => undefined);
    else await new Promise<void>((resolve) => this.#send(bytes, () => resolve()));
    return !this.isGone;
  }

  end(): void {
    this.#socket.close(1000);
  }

  abort(): void {
    this.#socket.terminate();
  }

  #send(bytes: Uint8Array, done: () => void): void {
    const message = this.#form === 'base64' ? Buffer.from(bytes).toString('base64') : bytes;
    this.#socket.send(message, { binary: this.#form === 'binary' }, done);
  }
}
