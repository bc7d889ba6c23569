import { connect, type Socket } from 'node:net';
import {
  type Frame,
  FrameReader,
  flags,
  frame,
  framed,
  frameTypes,
  indexedField,
  initialWindowBytes,
  literalField,
  payloadBytesMax,
  preface,
  settings,
  settingsFrame,
  windowBytesMax,
  windowFrame,
} from './http2-frames.ts';

/** The flow control window is renewed after this many response bytes. */
const windowRenewedBytes = 2 ** 28;

/**
 * A minimal unary gRPC client on one connection. It must be cheap, because it shares CPUs with the engines. Responses
 * are not decoded: a call has succeeded if its response has a message, since failed calls have none.
 */
export class UnaryClient {
  readonly #socket: Socket;
  readonly #ca: string;
  readonly #heads = new Map<string, Buffer>();
  readonly #calls = new Map<number, Call>();
  readonly #reader = new FrameReader();
  #waiting: Call[] = [];
  #nextStream = 1;
  #windowBytes = initialWindowBytes;
  #streamWindowBytes = initialWindowBytes;
  #takenBytes = 0;
  #lost: Error | undefined;

  constructor(endpoint: string) {
    const at = endpoint.lastIndexOf(':');
    this.#ca = endpoint;
    this.#socket = connect({ host: endpoint.slice(0, at), port: Number(endpoint.slice(at + 1)), noDelay: true });
    this.#socket.on('data', (chunk: Buffer) => this.#take(chunk));
    this.#socket.on('error', (error) => this.#lose(error));
    this.#socket.on('close', () => this.#lose(new Error(`${endpoint} has closed the connection`)));
    const wanted = [
      // Without a dynamic header table, response headers need not be decoded.
      [settings.headerTableSize, 0],
      [settings.enablePush, 0],
      [settings.initialWindowSize, windowBytesMax],
    ] as const;
    this.#send(
      Buffer.from(preface, 'latin1'),
      settingsFrame(wanted),
      windowFrame(0, windowBytesMax - initialWindowBytes),
    );
  }

  call(path: string, message: Uint8Array): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#lost !== undefined) throw this.#lost;
      const stream = this.#nextStream;
      this.#nextStream += 2;
      const call = {
        stream,
        resolve,
        reject,
        left: framed(message),
        windowBytes: this.#streamWindowBytes,
        answered: false,
      };
      this.#calls.set(stream, call);
      this.#send(frame(frameTypes.headers, flags.endHeaders, stream, this.#head(path)));
      if (!this.#sendMessage(call)) this.#waiting.push(call);
    });
  }

  #head(path: string): Buffer {
    let head = this.#heads.get(path);
    if (head === undefined) {
      head = Buffer.concat([
        indexedField(staticTable.methodPost),
        indexedField(staticTable.schemeHttp),
        literalField(staticTable.path, path),
        literalField(staticTable.ca, this.#ca),
        literalField('content-type', 'application/grpc'),
        literalField('te', 'trailers'),
      ]);
      this.#heads.set(path, head);
    }
    return head;
  }

  /** Returns false if flow control delays the rest of the message. */
  #sendMessage(call: Call): boolean {
    while (call.left.length > 0) {
      const bytes = Math.min(call.left.length, payloadBytesMax, this.#windowBytes, call.windowBytes);
      if (bytes <= 0) return false;
      const last = bytes === call.left.length ? flags.endStream : 0;
      this.#send(frame(frameTypes.data, last, call.stream, call.left.subarray(0, bytes)));
      call.left = call.left.subarray(bytes);
      call.windowBytes -= bytes;
      this.#windowBytes -= bytes;
    }
    return true;
  }

  /** Batches the writes of one event loop turn. */
  #send(...frames: readonly Buffer[]): void {
    if (this.#socket.writableCorked === 0) {
      this.#socket.cork();
      process.nextTick(() => this.#socket.uncork());
    }
    for (const each of frames) this.#socket.write(each);
  }

  #take(chunk: Buffer): void {
    for (const each of this.#reader.read(chunk)) this.#onMessage(each);
    if (this.#takenBytes < windowRenewedBytes) return;
    this.#send(windowFrame(0, this.#takenBytes));
    this.#takenBytes = 0;
  }

  #onMessage({ type, flags: flag, stream, payload }: Frame): void {
    const call = this.#calls.get(stream);
    switch (type) {
      case frameTypes.data:
        this.#takenBytes += payload.length;
        if (call !== undefined && payload.length > 0) call.answered = true;
        break;
      case frameTypes.windowUpdate:
        if (stream === 0) this.#windowBytes += payload.readUInt32BE();
        else if (call !== undefined) call.windowBytes += payload.readUInt32BE();
        this.#waiting = this.#waiting.filter((each) => !this.#sendMessage(each));
        break;
      case frameTypes.settings:
        if ((flag & flags.acknowledged) === 0) this.#agree(payload);
        return;
      case frameTypes.ping:
        if ((flag & flags.acknowledged) === 0) this.#send(frame(frameTypes.ping, flags.acknowledged, 0, payload));
        return;
      case frameTypes.goAway:
        this.#lose(new Error('the server closed the connection'));
        return;
      default:
    }
    const ended =
      type === frameTypes.data || type === frameTypes.headers
        ? (flag & flags.endStream) !== 0
        : type === frameTypes.resetStream;
    if (ended && call !== undefined) this.#end(call);
  }

  #agree(payload: Buffer): void {
    for (let at = 0; at < payload.length; at += 6) {
      if (payload.readUInt16BE(at) !== settings.initialWindowSize) continue;
      const bytes = payload.readUInt32BE(at + 2);
      for (const call of this.#calls.values()) call.windowBytes += bytes - this.#streamWindowBytes;
      this.#streamWindowBytes = bytes;
    }
    this.#send(frame(frameTypes.settings, flags.acknowledged, 0));
    this.#waiting = this.#waiting.filter((each) => !this.#sendMessage(each));
  }

  #end(call: Call): void {
    this.#calls.delete(call.stream);
    if (call.left.length > 0) this.#waiting = this.#waiting.filter((each) => each !== call);
    if (call.answered) call.resolve();
    else call.reject(new Error('the response has no message'));
  }

  #lose(error: Error): void {
    this.#lost ??= error;
    for (const call of this.#calls.values()) call.reject(this.#lost);
    this.#calls.clear();
    this.#waiting = [];
  }
}

interface Call {
  readonly stream: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
  left: Buffer;
  windowBytes: number;
  answered: boolean;
}

/** RFC 7541, appendix A. */
const staticTable = { ca: 1, methodPost: 3, path: 4, schemeHttp: 6 } as const;
