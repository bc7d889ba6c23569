import { validateHeaderValue } from 'node:http';
import type { Duplex } from 'node:stream';

export interface PipelinedRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string | number>>;
  readonly body: string | undefined;
}

export interface PipelinedResponse {
  readonly statusCode: number;
  /** By names in lower case. Repeated headers are joined with commas. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: readonly Buffer[];
}

/** A longer line or head ends the connection. */
const lineBytesMax = 1024 * 1024;

/**
 * Sends requests over one connection without waiting for the earlier responses (HTTP/1.1 pipelining), which the client
 * of Node.js cannot do. The server responds in the same order.
 */
export class RequestPipeline {
  readonly #socket: Duplex;
  readonly #waiting: ((response: PipelinedResponse | undefined) => void)[] = [];
  readonly #parser: Generator<void, never> = this.#parse();
  #unread: Buffer = Buffer.alloc(0);

  constructor(socket: Duplex) {
    this.#socket = socket.on('data', this.#receive).on('close', this.#fail).on('end', this.#fail);
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  /** Resolves with undefined if the connection ends before the whole response has arrived. */
  send({ body = '', headers, method, url }: PipelinedRequest): Promise<PipelinedResponse | undefined> {
    if (!this.isOpen) return Promise.resolve(undefined);
    const lines = Object.entries({ host: url.host, ...headers }).map(([name, value]) => {
      validateHeaderValue(name, String(value));
      return `${name}: ${value}\r\n`;
    });
    // The requests of one turn of the event loop share a packet.
    this.#socket.cork();
    setImmediate(() => this.#socket.uncork());
    this.#socket.write(`${method} ${url.pathname}${url.search} HTTP/1.1\r\n${lines.join('')}\r\n${body}`);
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Gives up the connection for another use, unless it is busy or closed. */
  release(): Duplex | undefined {
    if (!this.isOpen || this.#waiting.length > 0) return undefined;
    return this.#socket.off('data', this.#receive).off('close', this.#fail).off('end', this.#fail);
  }

  close(): void {
    this.#fail();
  }

  readonly #fail = (): void => {
    this.#socket.destroy();
    for (const resolve of this.#waiting.splice(0)) resolve(undefined);
  };

  readonly #receive = (bytes: Buffer): void => {
    this.#unread = this.#unread.length === 0 ? bytes : Buffer.concat([this.#unread, bytes]);
    try {
      this.#parser.next();
    } catch {
      // The callers repeat their requests with the client of Node.js, which reports a lasting fault.
      this.#fail();
    }
  };

  /** Yields whenever it needs more bytes. */
  *#parse(): Generator<void, never> {
    for (;;) {
      const [status = '', ...lines] = (yield* this.#textBefore('\r\n\r\n')).split('\r\n');
      const statusCode = Number(/^HTTP\/1\.1 ([2-5]\d\d)/.exec(status)?.[1]);
      const resolve = this.#waiting[0];
      if (Number.isNaN(statusCode) || resolve === undefined) throw new Error(`unexpected response: ${status}`);
      const headers: Record<string, string> = Object.create(null);
      for (const line of lines) {
        const [name, value] = [
          line.slice(0, line.indexOf(':')).toLowerCase(),
          line.slice(line.indexOf(':') + 1).trim(),
        ];
        headers[name] = name in headers ? `${headers[name]}, ${value}` : value;
      }
      const body: Buffer[] = [];
      if (headers['transfer-encoding'] === 'chunked') yield* this.#readChunks(body);
      else if (statusCode !== 204) yield* this.#read(Number(headers['content-length']), body);
      this.#waiting.shift();
      resolve({ statusCode, headers, body });
      if (headers['connection'] === 'close') this.#fail();
    }
  }

  *#readChunks(into: Buffer[]): Generator<void, void> {
    for (let size = -1; size !== 0;) {
      size = Number.parseInt(yield* this.#textBefore('\r\n'), 16);
      yield* this.#read(size, into);
      if ((yield* this.#textBefore('\r\n')) !== '') throw new Error('a chunk is longer than its size');
    }
  }

  *#read(length: number, into: Buffer[]): Generator<void, void> {
    if (!Number.isSafeInteger(length) || length < 0) throw new Error('the response has no valid length');
    for (let missing = length; missing > 0;) {
      while (this.#unread.length === 0) yield;
      const part = this.#unread.subarray(0, missing);
      this.#unread = this.#unread.subarray(part.length);
      missing -= part.length;
      into.push(part);
    }
  }

  *#textBefore(end: string): Generator<void, string> {
    while (!this.#unread.includes(end)) {
      if (this.#unread.length > lineBytesMax) throw new Error('a line of the response is too long');
      yield;
    }
    const length = this.#unread.indexOf(end);
    const text = this.#unread.toString('latin1', 0, length);
    this.#unread = this.#unread.subarray(length + end.length);
    return text;
  }
}
