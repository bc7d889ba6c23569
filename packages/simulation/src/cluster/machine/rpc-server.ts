import { Duplex } from 'node:stream';
import type { RpcServer } from '@berth/wire';
import { type ChannelOptions, type Metadata, type MethodDefinition, status } from '@grpc/grpc-js';
import type { Host, SimProcess } from './host.ts';
import type { Network, Socket } from './network.ts';

export interface CallStatus {
  readonly code: status;
  readonly details: string;
}

/** The client's side of a call. Its methods run in the client's process. */
export interface ClientEnd {
  metadata(headers: Metadata): void;
  message(bytes: Buffer): void;
  status(status: CallStatus): void;
}

type Handler = (call: ServerCall, respond: (error: Partial<CallStatus> | null, response?: unknown) => void) => void;

interface Method {
  readonly definition: MethodDefinition<unknown, unknown>;
  readonly handler: Handler;
}

/** The server's side of a call. It emits the events of grpc-js in the same order. */
export class ServerCall extends Duplex {
  readonly #socket: Socket;
  readonly #method: Method;
  readonly #client: ClientEnd;
  #status: CallStatus = { code: status.OK, details: 'OK' };
  #headers: Metadata | undefined;
  cancelled = false;
  /** The request of a unary call. */
  request: unknown;

  constructor(socket: Socket, method: Method, client: ClientEnd) {
    super({ objectMode: true });
    this.#socket = socket;
    this.#method = method;
    this.#client = client;
    this.on('error', ({ code = status.UNKNOWN, details = 'unknown error' }: Partial<CallStatus>) => {
      this.#status = { code, details };
      this.end();
    });
  }

  /** The host of the caller, which stands for its certificate. */
  get caller(): Host {
    return this.#socket.remote;
  }

  getPeer(): string {
    return `${this.caller.ip}:40000`;
  }

  getAuthContext(): object {
    const { name, role } = this.caller;
    return { sslPeerCertificate: { subject: { O: `system:${role}s`, CN: `system:${role}:${name}` } } };
  }

  /** The headers travel with the first message, or with the status. */
  sendMetadata(headers: Metadata): void {
    this.#headers = headers;
  }

  #afterHeaders(): ClientEnd {
    if (this.#headers !== undefined) this.#client.metadata(this.#headers);
    this.#headers = undefined;
    return this.#client;
  }

  receive(bytes: Buffer): void {
    const { definition, handler } = this.#method;
    if (this.destroyed) return;
    if (definition.requestStream) {
      this.push(definition.requestDeserialize(bytes));
      return;
    }
    this.request = definition.requestDeserialize(bytes);
    handler(this, (error, response) => (error === null ? this.end(response) : this.emit('error', error)));
  }

  /** grpc-js does this whenever the HTTP/2 stream closes, also after a regular end. */
  cancel(): void {
    if (this.cancelled) return;
    this.cancelled = true;
    this.emit('cancelled', 'cancelled');
    this.destroy();
  }

  override _read(): void {}

  override _write(message: unknown, _encoding: string, written: () => void): void {
    const bytes = this.#method.definition.responseSerialize(message);
    this.#socket.send(bytes.length, () => this.#afterHeaders().message(bytes), written);
  }

  override _final(done: () => void): void {
    const final = this.#status;
    this.#socket.send(0, () => this.#afterHeaders().status(final));
    done();
    process.nextTick(() => this.cancel());
  }
}

/** Starts a call on the server at the other end of a socket. Undefined if the server does not have the method. */
type StartCall = (path: string, client: ClientEnd) => ServerCall | undefined;

const acceptedSockets = new WeakMap<Socket, StartCall>();

/** Must run in the server's process. */
export function startCall(socket: Socket, path: string, client: ClientEnd): ServerCall | undefined {
  const call = acceptedSockets.get(socket)?.(path, client);
  if (call === undefined) socket.send(0, () => client.status({ code: status.UNIMPLEMENTED, details: path }));
  return call;
}

export function applyKeepAlive(socket: Socket, options: ChannelOptions): void {
  const { 'grpc.keepalive_time_ms': intervalMs, 'grpc.keepalive_timeout_ms': timeoutMs = 20_000 } = options;
  if (intervalMs !== undefined) socket.keepAlive(intervalMs, timeoutMs);
}

export function simulatedServer(network: Network, process: SimProcess, options: ChannelOptions): RpcServer {
  const methods = new Map<string, Method>();
  const open = new DisposableStack();
  const accept = (socket: Socket): void => {
    const calls = new Set<ServerCall>();
    socket.onClose = () => {
      for (const call of calls) call.cancel();
    };
    applyKeepAlive(socket, options);
    open.defer(() => socket.close());
    acceptedSockets.set(socket, (path, client) => {
      const method = methods.get(path);
      if (method === undefined) return undefined;
      const call = new ServerCall(socket, method, client);
      calls.add(call);
      call.once('cancelled', () => calls.delete(call));
      if (method.definition.requestStream) method.handler(call, () => undefined);
      return call;
    });
  };
  return {
    addService(service, handlers) {
      for (const [name, definition] of Object.entries(service))
        methods.set(definition.path, { definition, handler: handlers[name] as unknown as Handler });
    },
    bindAsync(address, _credentials, bound) {
      open.use(network.listen(address, { process, accept }));
      process.schedule(0, () => bound(null, Number(address.split(':')[1])));
    },
    tryShutdown(done) {
      open.dispose();
      done();
    },
    forceShutdown: () => open.dispose(),
  };
}
