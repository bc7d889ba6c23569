import { connectingMsMax, consensusV1, type RpcNetwork } from '@berth/wire';
import type { World } from '@berth/world';
import type { ClientDuplexStream } from '@grpc/grpc-js';
import { peerChannelOptions } from './channel-options.ts';
import type { PeerCredentials } from './peer-credentials.ts';
import { bytesOf, encodePeerFrame, type MessagePieces, type OutgoingFrame } from './peer-frame-encoding.ts';

type Stream = ClientDuplexStream<OutgoingFrame, consensusV1.PeerFrame>;

export interface OutgoingLinkOptions {
  readonly world: World;
  readonly rpc: RpcNetwork;
  readonly credentials: PeerCredentials;
  /** `host:port`. */
  readonly address: string;
  /** The server name expected in the peer's certificate, if known. */
  readonly serverName: string | undefined;
  /** Bytes handed to the connection and not yet taken by the kernel; beyond it messages are dropped. */
  readonly queuedBytesMax: number;
  readonly reconnectMsMax: number;
  /** Whether messages wait until the thread has processed all pending input, and are then sent as one frame. */
  readonly batches: boolean;
  hello(): consensusV1.PeerHello;
  /** This thread's event loop lag, which is sent with the messages. */
  loopLagMs(): number;
  /** Checks the peer's identity. Returns an error message if it is the wrong peer. */
  checkWelcome(welcome: consensusV1.PeerHello): string | undefined;
  up(): void;
  /** The connection is lost or could not be made; reported when the reason is a new one. */
  down(reason: string): void;
  /** The peer reports that this member was removed from the cluster. The link stops reconnecting. */
  onRemoved(reason: string): void;
}

const reconnectMsMin = 50;
/** A connection that gets no welcome in this time is given up. */
const welcomeMs = 2_000;

/** One channel to one peer. It reconnects indefinitely, and drops messages that cannot be sent immediately. */
export class OutgoingLink {
  readonly #options: OutgoingLinkOptions;
  #client: consensusV1.ConsensusServiceClient | undefined;
  #clientGeneration = 0;
  /** How long this client has waited in vain for a welcome. */
  #unansweredMs = 0;
  #stream: Stream | undefined;
  #open = false;
  #queuedBytes = 0;
  #outbox: MessagePieces[] = [];
  #reconnectMs = reconnectMsMin;
  #retry: Disposable | undefined;
  #handshakeTimer: Disposable | undefined;
  #closed = false;
  #reportedDown: string | undefined;
  dropped = 0;

  constructor(options: OutgoingLinkOptions) {
    this.#options = options;
    this.#connect();
  }

  get isOpen(): boolean {
    return this.#open;
  }

  /**
   * Queues a message, or drops it. The queue is flushed in a microtask or, if the link batches, after this event loop
   * turn.
   */
  send(message: MessagePieces): void {
    const bytes = bytesOf(message);
    if (!this.#open || this.#queuedBytes + bytes > this.#options.queuedBytesMax) {
      this.dropped += 1;
      return;
    }
    this.#queuedBytes += bytes;
    this.#outbox.push(message);
    if (this.#outbox.length > 1) return;
    if (this.#options.batches) this.#options.world.timers.soon(() => this.#flush());
    else queueMicrotask(() => this.#flush());
  }

  /**
   * Skips the reconnect backoff, because the peer is known to be up. Does nothing if the link is open or connecting.
   */
  reconnectNow(): void {
    this.#reconnectMs = reconnectMsMin;
    if (this.#closed || this.#stream !== undefined) return;
    this.#retry?.[Symbol.dispose]();
    // The current client may be in its own backoff.
    this.#client?.close();
    this.#client = undefined;
    this.#connect();
  }

  close(): void {
    this.#closed = true;
    this.#retry?.[Symbol.dispose]();
    this.#drop();
    this.#client?.close();
  }

  #flush(): void {
    const messages = this.#outbox;
    this.#outbox = [];
    if (!this.#open || messages.length === 0) return;
    let bytes = 0;
    for (const message of messages) bytes += bytesOf(message);
    const stream = this.#stream;
    stream?.write({ $case: 'messages', messages, loopLagMs: this.#options.loopLagMs() }, () => {
      if (this.#stream === stream) this.#queuedBytes -= bytes;
    });
  }

  #connect(): void {
    if (this.#closed) return;
    const { address, world } = this.#options;
    const { path, responseDeserialize } = consensusV1.ConsensusServiceService.converse;
    const stream = this.#presentClient().makeBidiStreamRequest(path, encodePeerFrame, responseDeserialize);
    this.#stream = stream;
    stream.on('data', (frame) => this.#onFrame(stream, frame));
    stream.on('error', (error) => this.#lost(stream, error.message));
    stream.on('end', () => this.#lost(stream, 'the peer closed the connection'));
    stream.write({ $case: 'hello', value: this.#options.hello() });
    this.#handshakeTimer = world.timers.after(welcomeMs, () => {
      this.#unansweredMs += welcomeMs;
      this.#lost(stream, `no answer from ${address} in ${welcomeMs} ms`);
    });
  }

  /**
   * The client is kept, since a closed one goes on trying to connect for a while. It is replaced only with the
   * certificate, or when it has had no answer for `connectingMsMax`.
   */
  #presentClient(): consensusV1.ConsensusServiceClient {
    const { address, credentials, rpc, serverName, reconnectMsMax } = this.#options;
    const isCurrent = this.#clientGeneration === credentials.generation && this.#unansweredMs < connectingMsMax;
    if (this.#client !== undefined && isCurrent) return this.#client;
    this.#client?.close();
    this.#unansweredMs = 0;
    this.#clientGeneration = credentials.generation;
    const options = {
      ...peerChannelOptions(serverName),
      'grpc.initial_reconnect_backoff_ms': reconnectMsMin,
      'grpc.max_reconnect_backoff_ms': reconnectMsMax,
    };
    this.#client = rpc.connect(
      consensusV1.ConsensusServiceClient,
      address,
      () => credentials.forChannel(serverName),
      options,
    );
    return this.#client;
  }

  #onFrame(stream: Stream, { frame }: consensusV1.PeerFrame): void {
    if (this.#stream !== stream || this.#open) return;
    const problem = this.#errorOf(frame);
    if (frame?.$case === 'refusal' && frame.value.removed) {
      this.#closed = true;
      this.#options.onRemoved(frame.value.message);
    }
    if (problem !== undefined) {
      this.#lost(stream, problem);
      return;
    }
    this.#handshakeTimer?.[Symbol.dispose]();
    this.#open = true;
    this.#unansweredMs = 0;
    this.#queuedBytes = 0;
    this.#reconnectMs = reconnectMsMin;
    this.#reportedDown = undefined;
    this.#options.up();
  }

  #errorOf(frame: consensusV1.PeerFrame['frame']): string | undefined {
    if (frame?.$case === 'refusal') return frame.value.message;
    if (frame?.$case !== 'welcome') return 'the peer did not complete the handshake';
    return this.#options.checkWelcome(frame.value);
  }

  #lost(stream: Stream, reason: string): void {
    if (this.#stream !== stream) return;
    this.#drop();
    if (this.#reportedDown !== reason) this.#options.down(reason);
    this.#reportedDown = reason;
    if (this.#closed) return;
    this.#retry = this.#options.world.timers.after(this.#reconnectMs, () => this.#connect());
    this.#reconnectMs = Math.min(this.#reconnectMs * 2, this.#options.reconnectMsMax);
  }

  #drop(): void {
    this.#handshakeTimer?.[Symbol.dispose]();
    const stream = this.#stream;
    this.#stream = undefined;
    this.#open = false;
    this.#outbox = [];
    // A cancelled stream emits an error, which is no longer of interest.
    stream?.removeAllListeners('error').on('error', () => undefined);
    stream?.cancel();
  }
}
