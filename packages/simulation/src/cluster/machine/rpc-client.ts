import { Duplex } from 'node:stream';
import { type RpcClientClass, type RpcNetwork, tcpKeepAliveMs } from '@berth/wire';
import { type CallOptions, type ChannelOptions, connectivityState, status } from '@grpc/grpc-js';
import type { SimProcess } from './host.ts';
import type { Network, Socket } from './network.ts';
import { applyKeepAlive, type CallStatus, type ServerCall, simulatedServer, startCall } from './rpc-server.ts';

type Serialize = (message: unknown) => Buffer;
type Deserialize = (bytes: Buffer) => unknown;

/** gRPC for one process, over the simulated network. Messages pass through the real protobuf code; TLS is left out. */
export function simulatedRpc(network: Network, process: SimProcess): RpcNetwork {
  return {
    connect: (client, address, _credentials, options) =>
      clientOf(client, new Channel(network, process, address, options)),
    createServer: (options) => simulatedServer(network, process, options),
  };
}

function clientOf<Client>({ service }: RpcClientClass<Client>, channel: Channel): Client {
  const open = (path: string, serialize: Serialize, deserialize: Deserialize): ClientCall =>
    channel.open(new ClientCall(path, serialize, deserialize));
  const methods = Object.entries(service).map(([name, method]) => {
    const stream = (): ClientCall => open(method.path, method.requestSerialize, method.responseDeserialize);
    return [name, method.requestStream ? stream : (...args: unknown[]) => unary(stream(), channel.process, args)];
  });
  const base = { makeBidiStreamRequest: open, getChannel: () => channel, close: () => channel.close() };
  return { ...base, ...Object.fromEntries(methods) } as Client;
}

/** The arguments are the request, optional metadata and options, and the callback. */
function unary(call: ClientCall, { world }: SimProcess, [request, ...rest]: readonly unknown[]): ClientCall {
  const done = rest.at(-1) as (error: Error | null, response?: unknown) => void;
  const deadline = rest.map((argument) => (argument as CallOptions).deadline).find((each) => each !== undefined);
  if (deadline !== undefined) {
    const expire = (): void => call.abort({ code: status.DEADLINE_EXCEEDED, details: 'Deadline exceeded' });
    const timer = world.timers.after(Number(deadline) - world.clock.wallMs(), expire);
    call.once('status', () => timer[Symbol.dispose]());
  }
  let isAnswered = false;
  const answer = (error: Error | null, response?: unknown): void => {
    if (!isAnswered) done(error, response);
    isAnswered = true;
  };
  call.on('data', (response) => answer(null, response)).on('error', answer);
  call.write(request);
  return call;
}

/** The client's side of a call. It emits the events of grpc-js in the same order. */
class ClientCall extends Duplex {
  readonly #path: string;
  readonly #serialize: Serialize;
  readonly #deserialize: Deserialize;
  #socket: Socket | undefined;
  /** Touched only by functions that run in the server's process. */
  #remote: ServerCall | undefined;
  #waitingWrite: (() => void) | undefined;
  #isOver = false;

  constructor(path: string, serialize: Serialize, deserialize: Deserialize) {
    super({ objectMode: true });
    this.#path = path;
    this.#serialize = serialize;
    this.#deserialize = deserialize;
  }

  begin(socket: Socket): void {
    if (this.#isOver) return;
    this.#socket = socket;
    socket.send(0, () => {
      this.#remote = startCall(socket.peer, this.#path, {
        metadata: (headers) => void (this.#isOver || this.emit('metadata', headers)),
        message: (bytes) => void (this.#isOver || this.push(this.#deserialize(bytes))),
        status: (final) => this.finish(final),
      });
    });
    this.#waitingWrite?.();
  }

  cancel(): void {
    this.abort({ code: status.CANCELLED, details: 'Cancelled on client' });
  }

  abort(final: CallStatus): void {
    if (!this.#isOver) this.#socket?.send(0, () => this.#remote?.cancel());
    this.finish(final);
  }

  finish(final: CallStatus): void {
    if (this.#isOver) return;
    this.#isOver = true;
    process.nextTick(() => {
      this.push(null);
      const message = `${final.code} ${status[final.code]}: ${final.details}`;
      if (final.code !== status.OK) this.emit('error', Object.assign(new Error(message), final));
      this.emit('status', final);
    });
  }

  override _read(): void {}

  override _write(message: unknown, _encoding: string, written: () => void): void {
    const bytes = this.#serialize(message);
    this.#whenConnected((socket) => socket.send(bytes.length, () => this.#remote?.receive(bytes), written));
  }

  override _final(done: () => void): void {
    this.#whenConnected((socket) => socket.send(0, () => this.#remote?.push(null), done));
  }

  /** A stream passes on one write at a time, so at most one is waiting. */
  #whenConnected(write: (socket: Socket) => void): void {
    if (this.#socket === undefined) this.#waitingWrite = () => this.#whenConnected(write);
    else if (!this.#isOver) write(this.#socket);
  }
}

/** One connection, which is opened by the first call and opened again by the first call after it broke. */
class Channel {
  readonly process: SimProcess;
  readonly #network: Network;
  readonly #address: string;
  readonly #options: ChannelOptions;
  readonly #calls = new Set<ClientCall>();
  #watchers: (() => void)[] = [];
  #socket: Socket | undefined;
  #isReady = false;
  #isClosed = false;

  constructor(network: Network, process: SimProcess, address: string, options: ChannelOptions) {
    this.#network = network;
    this.process = process;
    this.#address = address;
    this.#options = options;
  }

  getConnectivityState(): connectivityState {
    return this.#isReady ? connectivityState.READY : connectivityState.CONNECTING;
  }

  watchConnectivityState(_state: connectivityState, _deadline: number, changed: () => void): void {
    this.#watchers.push(changed);
  }

  open(call: ClientCall): ClientCall {
    if (!this.process.isAlive) return call;
    this.#calls.add(call);
    call.once('status', () => {
      this.#calls.delete(call);
      if (this.#isClosed) this.close();
    });
    this.#socket ??= this.#dial();
    if (this.#isReady) call.begin(this.#socket);
    return call;
  }

  /** Calls in progress continue. */
  close(): void {
    this.#isClosed = true;
    if (this.#calls.size === 0) this.#socket?.close();
  }

  #dial(): Socket {
    const socket = this.#network.dial(this.process, this.#address, () => {
      this.#isReady = true;
      tcpKeepAlive[Symbol.dispose]();
      applyKeepAlive(socket, this.#options);
      for (const call of this.#calls) call.begin(socket);
      for (const changed of this.#watchers.splice(0)) changed();
    });
    // After the handshake, gRPC's own keepalive notices a lost peer first.
    const tcpKeepAlive = socket.probe(tcpKeepAliveMs);
    socket.onClose = () => {
      const details = this.#isReady ? 'Connection dropped' : 'No connection established';
      this.#socket = undefined;
      this.#isReady = false;
      for (const call of this.#calls) call.finish({ code: status.UNAVAILABLE, details });
    };
    return socket;
  }
}
