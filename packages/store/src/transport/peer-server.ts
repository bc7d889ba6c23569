import { consensusV1, type RpcNetwork, type RpcServer } from '@berth/wire';
import type { World } from '@berth/world';
import { type ServerDuplexStream, type ServerUnaryCall, type sendUnaryData, status } from '@grpc/grpc-js';
import { peerServerOptions } from './channel-options.ts';
import { type PeerCredentials, serverName } from './peer-credentials.ts';
import { decodePeerFrame } from './peer-frame-decoding.ts';

type Stream = ServerDuplexStream<consensusV1.PeerFrame, consensusV1.PeerFrame>;

type AdministerCall = ServerUnaryCall<consensusV1.AdministerRequest, consensusV1.AdministerResponse>;
type AdministerAnswer = sendUnaryData<consensusV1.AdministerResponse>;

export interface PeerServerHandlers {
  /** Returns why the caller is rejected, for its operator. `name` comes from its certificate. */
  checkHello(hello: consensusV1.PeerHello, name: string): consensusV1.PeerRefusal | undefined;
  welcome(hello: consensusV1.PeerHello): consensusV1.PeerHello;
  messages(hello: consensusV1.PeerHello, messages: consensusV1.PeerMessages): void;
  /** The newest stream of this peer ended. */
  gone(hello: consensusV1.PeerHello): void;
  administer(request: consensusV1.AdministerRequest): Promise<consensusV1.AdministerResponse>;
}

const service: typeof consensusV1.ConsensusServiceService = {
  ...consensusV1.ConsensusServiceService,
  converse: { ...consensusV1.ConsensusServiceService.converse, requestDeserialize: decodePeerFrame },
};

/** A caller that sends no hello within this time is disconnected. */
const helloMs = 5_000;

/** Accepts connections from other members. Only servers of this cluster pass the certificate check. */
export class PeerServer {
  readonly #world: World;
  readonly #handlers: PeerServerHandlers;
  readonly #server: RpcServer;
  /** Open streams, with the peer's hello once it has been accepted. */
  readonly #streams = new Map<Stream, consensusV1.PeerHello | undefined>();
  #credentials: PeerCredentials | undefined;

  constructor(world: World, rpc: RpcNetwork, handlers: PeerServerHandlers) {
    this.#world = world;
    this.#handlers = handlers;
    this.#server = rpc.createServer(peerServerOptions);
    this.#server.addService(service, {
      converse: (call: Stream) => this.#converse(call),
      administer: (call: AdministerCall, answer: AdministerAnswer) => this.#administer(call, answer),
    } satisfies consensusV1.ConsensusServiceServer);
  }

  /** Resolves with the port, which is of interest when it was asked for port 0. */
  listen(address: string, credentials: PeerCredentials): Promise<number> {
    this.#credentials = credentials;
    return new Promise((resolve, reject) => {
      this.#server.bindAsync(address, credentials.forServer(), (error, port) => {
        if (error === null) resolve(port);
        else reject(new Error(`cannot listen for consensus peers on ${address}: ${error.message}`, { cause: error }));
      });
    });
  }

  close(): void {
    for (const stream of this.#streams.keys()) stream.end();
    this.#server.forceShutdown();
  }

  /** Closes the streams of matching peers. They must repeat the handshake when they reconnect. */
  disconnect(unwanted: (hello: consensusV1.PeerHello) => boolean): void {
    for (const [stream, hello] of this.#streams) if (hello !== undefined && unwanted(hello)) stream.end();
  }

  /** Closes the streams whose certificates are no longer accepted. */
  disconnectRevoked(): void {
    for (const stream of this.#streams.keys()) if (this.#errorOf(stream) !== undefined) stream.end();
  }

  #errorOf(call: Pick<Stream, 'getAuthContext'>): string | undefined {
    const certificate = call.getAuthContext().sslPeerCertificate;
    return certificate === undefined ? undefined : this.#credentials?.errorOf(certificate);
  }

  #converse(stream: Stream): void {
    const name = callerName(stream);
    if (name === undefined) {
      stream.destroy(Object.assign(new Error(notAServer), { code: status.PERMISSION_DENIED }));
      return;
    }
    let hello: consensusV1.PeerHello | undefined;
    this.#streams.set(stream, undefined);
    const handshakeTimer = this.#world.timers.after(helloMs, () => stream.end());
    const over = (): void => {
      handshakeTimer[Symbol.dispose]();
      const newest = [...this.#streams].findLast(([, other]) => other?.member === hello?.member)?.[0];
      if (!this.#streams.delete(stream)) return;
      stream.end();
      // After a partition, an old stream can end when the peer has connected again.
      if (hello !== undefined && stream === newest) this.#handlers.gone(hello);
    };
    stream.on('data', ({ frame }: consensusV1.PeerFrame) => {
      if (hello === undefined) {
        handshakeTimer[Symbol.dispose]();
        hello = this.#greet(stream, frame, name);
        if (hello !== undefined) this.#streams.set(stream, hello);
      } else if (frame?.$case === 'messages') {
        this.#handlers.messages(hello, frame.value);
      }
    });
    for (const event of ['end', 'error', 'cancelled']) stream.on(event, over);
  }

  /** Responds to the first frame, and closes the stream unless it is an acceptable hello. */
  #greet(stream: Stream, frame: consensusV1.PeerFrame['frame'], name: string): consensusV1.PeerHello | undefined {
    const problem = this.#errorOf(stream);
    // Removal takes precedence over a certificate error, so that a removed member stops reconnecting.
    const rejection =
      this.#rejectionOf(frame, name) ?? (problem === undefined ? undefined : { message: problem, removed: false });
    if (frame?.$case !== 'hello' || rejection !== undefined) {
      stream.write({ frame: { $case: 'refusal', value: rejection ?? { message: '', removed: false } } });
      stream.end();
      return undefined;
    }
    stream.write({ frame: { $case: 'welcome', value: this.#handlers.welcome(frame.value) } });
    return frame.value;
  }

  /** The hello is untrusted input. A malformed one is rejected like any other. */
  #rejectionOf(frame: consensusV1.PeerFrame['frame'], name: string): consensusV1.PeerRefusal | undefined {
    if (frame?.$case !== 'hello') return { message: 'the first frame must be a hello', removed: false };
    try {
      return this.#handlers.checkHello(frame.value, name);
    } catch (error) {
      return { message: `the hello is malformed: ${String(error)}`, removed: false };
    }
  }

  #administer(call: AdministerCall, answer: AdministerAnswer): void {
    if (callerName(call) === undefined) {
      answer({ code: status.PERMISSION_DENIED, details: notAServer });
      return;
    }
    const problem = this.#errorOf(call);
    if (problem !== undefined) {
      answer({ code: status.PERMISSION_DENIED, details: problem });
      return;
    }
    this.#handlers.administer(call.request).then(
      (response) => answer(null, response),
      (error) => answer({ code: status.UNAVAILABLE, details: String(error) }),
    );
  }
}

const notAServer = 'only servers of this cluster may connect: the certificate is not a server certificate';

function callerName(call: Pick<Stream, 'getAuthContext'>): string | undefined {
  const certificate = call.getAuthContext().sslPeerCertificate;
  return certificate === undefined ? undefined : serverName(certificate);
}
