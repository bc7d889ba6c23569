import { versionRefusal } from '@berth/api/basics';
import { agentV1, channelOptions, epochHeader, grpcNetwork, type RpcNetwork, type sectionV1 } from '@berth/wire';
import { messageOf, responseTimeout, type World } from '@berth/world';
import {
  type ClientDuplexStream,
  connectivityState,
  credentials,
  type Metadata,
  type ServiceError,
  status,
} from '@grpc/grpc-js';
import type { NodeIdentity } from '../identity/node-identity.ts';
import { checkServerCertificate } from '../identity/server-certificate.ts';
import type { NodeEpoch } from './node-epoch.ts';
import { messageBytesMax, PartReceiver } from './part-receiver.ts';

/** The timeout from the connection to `welcome`. */
const welcomeMs = 3000;
/** The reason of a session that has ended at this timeout. */
export const noWelcome = 'no welcome';
/** The session is closed after this long without a message. The server acknowledges every heartbeat. */
const heartbeatTimeoutMs = 1200;

export type ServerPayload = NonNullable<agentV1.ServerMessage['message']>;
export type AgentPayload = NonNullable<agentV1.AgentMessage['message']>;
export type SessionEnd =
  /** With `laterEpoch`, the node may connect again once it has entered that epoch. `isRefused`: the node refuses the server's epoch. */
  | { readonly kind: 'lost'; readonly reason: string; readonly laterEpoch?: agentV1.Epoch; readonly isRefused?: true }
  | { readonly kind: 'rejected'; readonly reason: string }
  /** An older agent has the identity of this node. */
  | { readonly kind: 'duplicate'; readonly reason: string }
  /** This node was removed from the cluster, and its identity is permanently revoked. */
  | { readonly kind: 'removed'; readonly reason: string };

export interface ServerSessionOptions {
  /** `host:port` of the gateway. */
  readonly address: string;
  readonly identity: NodeIdentity;
  readonly hello: agentV1.Hello;
  readonly epoch: NodeEpoch;
  /** The connection timeout. */
  readonly connectMs: number;
  /** Multiplies the timeouts until the welcome. Default: 1. */
  readonly timeoutFactor?: number;
  /** Default: gRPC over TCP. */
  readonly rpc?: RpcNetwork | undefined;
  readonly world: World;
  /** Called before any other message is delivered. */
  readonly onWelcome: (welcome: agentV1.Welcome, session: ServerSession) => void;
  /** Every message after `welcome`, in order. */
  readonly onMessage: (payload: ServerPayload, session: ServerSession) => void;
  /** Called when the connection is writable again. */
  readonly onDrain: () => void;
  /** Whether to keep the shortest heartbeat interval, even if the server allows a longer one. */
  readonly needsShortTimeout?: () => boolean;
}

/** One session with one server, from the first packet to the end. */
export class ServerSession {
  readonly address: string;
  readonly client: agentV1.AgentGatewayClient;
  readonly #options: ServerSessionOptions;
  readonly #call: ClientDuplexStream<agentV1.AgentMessage, agentV1.ServerMessage>;
  readonly #welcome = Promise.withResolvers<agentV1.Welcome>();
  readonly #ended = Promise.withResolvers<SessionEnd>();
  #welcomed = false;
  #over = false;
  #epochHeader: string | undefined;
  /** The node's epoch when the server was accepted. */
  #acceptedIn: agentV1.Epoch | undefined;
  readonly #parts = new PartReceiver();
  #heartbeatMs = 0;
  #intervalMs = 0;
  #full = false;
  #lastMessageMs: number;
  #sequence = 0;
  #intervalFactor = 1;
  #timers: Disposable[] = [];

  constructor(options: ServerSessionOptions) {
    this.#options = options;
    this.address = options.address;
    const { world, identity, rpc = grpcNetwork } = options;
    this.#lastMessageMs = world.clock.monotonicMs();
    this.client = rpc.connect(
      agentV1.AgentGatewayClient,
      options.address,
      () => sessionCredentials(identity),
      sessionChannel,
    );
    this.#call = this.client.session();
    this.#call.on('metadata', (headers: Metadata) => {
      this.#epochHeader = headers.get(epochHeader)[0]?.toString();
    });
    this.#call.on('data', (message: agentV1.ServerMessage) => this.#receive(message));
    this.#call.on('drain', () => {
      this.#full = false;
      options.onDrain();
    });
    this.#call.on('error', (error: ServiceError) => this.#failed(endOf(error)));
    this.#call.on('end', () => this.#end({ kind: 'lost', reason: 'the server has closed the session' }));
    const connectMs = options.connectMs * (options.timeoutFactor ?? 1);
    this.#timers.push(
      responseTimeout(world.timers, connectMs, () => this.#giveUp(`no connection within ${connectMs / 1000} s`)),
    );
    this.#watchConnection();
    this.#welcome.promise.catch(() => undefined);
    this.send({ $case: 'hello', value: { ...options.hello, ...options.epoch.report() } });
  }

  /** Rejects if the session closes first. */
  get welcome(): Promise<agentV1.Welcome> {
    return this.#welcome.promise;
  }

  get ended(): Promise<SessionEnd> {
    return this.#ended.promise;
  }

  /** More than 1 in a large cluster, whose servers allow longer intervals between heartbeats. */
  get intervalFactor(): number {
    return this.#intervalFactor;
  }

  /** False while the send buffer is full. */
  get writable(): boolean {
    return !this.#full;
  }

  send(message: AgentPayload): void {
    if (message.$case !== 'sectionApplied') this.#write(message);
    else if (this.#parts.confirm(message.value)) this.#sendHeartbeat(0);
  }

  #write(message: AgentPayload): void {
    if (!this.#call.writable) return;
    this.#full = !this.#call.write({ message });
  }

  /** Closes the session from the agent's side. */
  close(): void {
    this.#end({ kind: 'lost', reason: 'closed by the agent' });
  }

  /**
   * Like `client.waitForReady`, which cannot be used because it opens another connection when this one is abandoned.
   */
  #watchConnection(): void {
    if (this.#welcomed || this.#over) return;
    const channel = this.client.getChannel();
    const state = channel.getConnectivityState(false);
    if (state !== connectivityState.READY) {
      channel.watchConnectivityState(state, Number.POSITIVE_INFINITY, () => this.#watchConnection());
      return;
    }
    this.#stopTimers();
    const { timeoutFactor = 1, world } = this.#options;
    this.#timers.push(responseTimeout(world.timers, welcomeMs * timeoutFactor, () => this.#giveUp(noWelcome)));
  }

  #receive({ message }: agentV1.ServerMessage): void {
    this.#lastMessageMs = this.#options.world.clock.monotonicMs();
    if (message === undefined) return;
    if (this.#acceptedIn === undefined && this.#over) return;
    if (this.#acceptedIn !== undefined && this.#acceptedIn !== this.#options.epoch.current)
      this.#giveUp('the node has entered a later epoch');
    else if (!this.#welcomed) this.#takeFirst(message);
    else if (message.$case === 'heartbeatAck') this.#intervalFactor = message.value.intervalFactor || 1;
    else if (message.$case === 'part') this.#takePart(message.value);
    else this.#options.onMessage(message, this);
  }

  #takePart({ data, intervalFactor, wantsReceipt }: sectionV1.Part): void {
    this.#intervalFactor = intervalFactor || 1;
    try {
      const messages = this.#parts.take(data);
      if (wantsReceipt) this.#sendHeartbeat(0);
      for (const message of messages) if (!this.#over) this.#receive({ message });
    } catch (error) {
      this.#giveUp(`cannot process the state from the server: ${messageOf(error)}`);
    }
  }

  /** The sequence 0 is a response, which gets no acknowledgement. */
  #sendHeartbeat(sequence: number): void {
    const { clock } = this.#options.world;
    // After a response, the server's next changes come before the next regular heartbeat is due.
    this.#heartbeatMs = clock.monotonicMs() + (sequence === 0 ? this.#intervalMs / 2 : 0);
    const wallMs = Math.max(0, Math.round(clock.wallMs()));
    this.#write({ $case: 'heartbeat', value: { sequence, wallMs, progress: this.#parts.progress() } });
  }

  #takeFirst(message: ServerPayload): void {
    if (message.$case !== 'welcome') {
      this.#giveUp(`the server's first message was ${message.$case}, not welcome`);
      return;
    }
    const refusal = this.#refusal();
    // Without parts, the node would get no policies.
    const outdated = message.value.sendsParts ? undefined : versionRefusal('the server', undefined);
    if (refusal !== undefined) this.#end(refusal);
    else if (outdated !== undefined) this.#giveUp(outdated);
    else this.#accept(message.value);
  }

  #accept(welcome: agentV1.Welcome): void {
    this.#welcomed = true;
    this.#stopTimers();
    this.#beat(welcome.heartbeatIntervalMs || 300);
    this.#sendHeartbeat(0);
    this.#acceptedIn = this.#options.epoch.current;
    this.#options.onWelcome(welcome, this);
    this.#welcome.resolve(welcome);
  }

  /** A rejection can stop the node's pods, so it counts only if it comes from the node's epoch. */
  #failed(end: SessionEnd): void {
    const hasResponded = end.kind !== 'lost' || this.#epochHeader !== undefined;
    const needsCheck = hasResponded && !this.#over && this.#acceptedIn !== this.#options.epoch.current;
    this.#end((needsCheck ? this.#refusal() : undefined) ?? end);
  }

  #refusal(): SessionEnd | undefined {
    const verdict = this.#options.epoch.check({ address: this.address, header: this.#epochHeader });
    if (verdict.kind === 'later')
      return { kind: 'lost', reason: 'the server has a later epoch', laterEpoch: verdict.epoch };
    return verdict.kind === 'refused' ? { kind: 'lost', reason: verdict.reason, isRefused: true } : undefined;
  }

  #beat(intervalMs: number): void {
    const { timers, clock } = this.#options.world;
    let lastMs = clock.monotonicMs();
    this.#heartbeatMs = lastMs;
    this.#intervalMs = intervalMs;
    const beat = () => {
      const nowMs = clock.monotonicMs();
      const factor = this.#options.needsShortTimeout?.() === true ? 1 : this.#intervalFactor;
      // A stall of this process does not count towards the timeout, because the server's messages are still unread. In a
      // large cluster no lateness counts, because a needless reconnection is expensive.
      const lateMs = nowMs - lastMs - intervalMs;
      if (lateMs > (factor > 1 ? 0 : intervalMs)) this.#lastMessageMs = Math.min(nowMs, this.#lastMessageMs + lateMs);
      lastMs = nowMs;
      if (nowMs - this.#lastMessageMs > factor * Math.max(heartbeatTimeoutMs, 4 * intervalMs)) {
        this.#giveUp('the server stopped responding to heartbeats');
        return;
      }
      if (factor === 1 || nowMs - this.#heartbeatMs >= (factor - 0.5) * intervalMs)
        this.#sendHeartbeat(++this.#sequence);
      else if (this.#parts.hasProgress) this.#sendHeartbeat(0);
    };
    this.#timers.push(timers.every(intervalMs, beat));
  }

  #giveUp(reason: string): void {
    this.#end({ kind: 'lost', reason });
  }

  #end(end: SessionEnd): void {
    this.#over = true;
    this.#stopTimers();
    this.#ended.resolve(end);
    this.#welcome.reject(new Error(end.reason));
    this.#call.cancel();
    this.client.close();
  }

  #stopTimers(): void {
    for (const timer of this.#timers) timer[Symbol.dispose]();
    this.#timers = [];
  }
}

const sessionChannel = channelOptions({
  'grpc.max_receive_message_length': messageBytesMax,
  'grpc.max_send_message_length': messageBytesMax,
  // A session has a connection of its own, so that closing one never touches another.
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_retries': 0,
  // With the default of 64 KiB for each round trip, a large network table would take longer than the heartbeat timeout.
  'grpc-node.flow_control_window': 8 * 2 ** 20,
  // Any name works, because names are not checked, but SNI must not be an IP address (RFC 6066).
  'grpc.ssl_target_name_override': 'server.berth.dev',
});

function sessionCredentials({
  caCertificate,
  privateKey,
  certificate,
}: NodeIdentity): ReturnType<typeof credentials.createSsl> {
  return credentials.createSsl(Buffer.from(caCertificate), Buffer.from(privateKey), Buffer.from(certificate), {
    checkServerIdentity: (_host, peer) => checkServerCertificate(peer),
  });
}

const rejectionCodes: ReadonlySet<status> = new Set([
  status.PERMISSION_DENIED,
  status.FAILED_PRECONDITION,
  status.INVALID_ARGUMENT,
]);

function endOf({ code, details }: ServiceError): SessionEnd {
  if (code === status.UNAUTHENTICATED) return { kind: 'removed', reason: details };
  if (code === status.ALREADY_EXISTS) return { kind: 'duplicate', reason: details };
  return { kind: rejectionCodes.has(code) ? 'rejected' : 'lost', reason: `${status[code]}: ${details}` };
}
