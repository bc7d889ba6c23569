import { crc32 } from 'node:zlib';
import {
  type Channel,
  type Configuration,
  channelOf,
  checkHandshake,
  decodeMessage,
  encodeInPieces,
  findMember,
  type Handshake,
  type MemberId,
  type Message,
  memberId,
} from '@berth/raft';
import { consensusV1, grpcNetwork, type RpcNetwork } from '@berth/wire';
import type { World } from '@berth/world';
import { type ClientUnaryCall, Metadata } from '@grpc/grpc-js';
import { decodeAddress } from '../member-record.ts';
import { peerChannelOptions } from './channel-options.ts';
import { DelayedMessages } from './delayed-messages.ts';
import { OutgoingLink } from './outgoing-link.ts';
import type { PeerCredentials, PeerTls, RestrictedServers } from './peer-credentials.ts';
import { PeerServer } from './peer-server.ts';

export interface PeerTransportOptions {
  readonly world: World;
  /** Default: gRPC over TCP. */
  readonly rpc?: RpcNetwork;
  readonly credentials: PeerCredentials;
  /** `host:port` to listen on. */
  readonly listen: string;
  readonly self: Omit<Handshake, 'peer'>;
  /** Own member record, as in the configuration. */
  readonly address: string;
  readonly reconnectMsMax: number;
  configuration(): Configuration;
  /** Whether the member with this ID was permanently removed. */
  wasRemoved(id: MemberId): boolean;
  /** A peer reports that this member was removed. */
  onRemoved(reason: string): void;
  /** This thread's event loop lag, which is reported to peers. */
  loopLagMs(): number;
  message(message: Message): void;
  peerDown(peer: MemberId): void;
  /** Which peers cannot be reached, and why, has changed. */
  reachability(unreachable: ReadonlyMap<MemberId, string>): void;
  administer(request: consensusV1.AdministerRequest): Promise<consensusV1.AdministerResponse>;
}

interface Peer {
  readonly address: string;
  readonly links: ReadonlyMap<Channel, OutgoingLink>;
}

/** Longer than the leader's own timeout for a change. */
const administerMs = 15_000;
const MiB = 1024 * 1024;
const queuedBytesMax: Readonly<Record<Channel, number>> = { urgent: 256 * 1024, log: 16 * MiB, snapshot: 4 * MiB };

/** Carries messages between the members: three connections per peer and direction, so that bulk never delays a heartbeat. */
export class PeerTransport {
  readonly #options: PeerTransportOptions;
  readonly #rpc: RpcNetwork;
  readonly #server: PeerServer;
  readonly #peers = new Map<MemberId, Peer>();
  /**
   * Addresses that peers advertised and that differ from the configuration, with the configured address at that time.
   */
  readonly #advertised = new Map<MemberId, { readonly address: string; readonly recorded: string | undefined }>();
  readonly #unreachable = new Map<MemberId, string>();
  /** Peers that were known to be removed at the last check. */
  #departed: ReadonlySet<MemberId> = new Set();
  readonly #loopLags = new Map<MemberId, number>();
  readonly #calls = new Set<ClientUnaryCall>();
  readonly #delayed: DelayedMessages;
  messagesIn = 0;
  messagesOut = 0;
  badMessages = 0;

  constructor(options: PeerTransportOptions) {
    this.#options = options;
    this.#rpc = options.rpc ?? grpcNetwork;
    this.#delayed = new DelayedMessages(options.world, (message) => this.#sendNow(message));
    this.#server = new PeerServer(options.world, this.#rpc, {
      checkHello: (hello, name) => this.#checkHello(hello, name),
      welcome: (hello) => this.#hello(memberId(hello.member)),
      messages: (hello, { messages, loopLagMs }) => {
        this.#loopLags.set(memberId(hello.member), loopLagMs);
        this.#received(hello, messages);
      },
      gone: (hello) => this.#options.peerDown(memberId(hello.member)),
      administer: (request) => this.#options.administer(request),
    });
  }

  listen(): Promise<number> {
    return this.#server.listen(this.#options.listen, this.#options.credentials);
  }

  get dropped(): number {
    let dropped = 0;
    for (const { links } of this.#peers.values()) for (const link of links.values()) dropped += link.dropped;
    return dropped;
  }

  /** Sends promptly. A message that `mayWait` is delayed, and dropped if an append supersedes it. */
  send(message: Message, mayWait: boolean): void {
    if (mayWait) this.#delayed.keep(message);
    else this.#sendNow(message);
  }

  #sendNow(message: Message): void {
    if (message.kind === 'append') this.#delayed.dropIfSupersededBy(message);
    const link = this.#peers.get(message.to)?.links.get(channelOf(message));
    if (link === undefined) return;
    this.messagesOut += 1;
    link.send(encodeInPieces(message));
  }

  /**
   * Connects to all other members of the configuration. Removed members stay connected until the removal is committed,
   * because a leader that removes itself needs the acknowledgements.
   */
  follow(configuration: Configuration): void {
    for (const { id, address } of configuration.members) {
      if (id === this.#options.self.member) continue;
      const advertised = this.#advertised.get(id);
      // A configuration change made after the peer advertised its address takes precedence.
      if (advertised !== undefined && advertised.recorded !== address) this.#advertised.delete(id);
      this.#connect(id, this.#advertised.get(id)?.address ?? address);
    }
    for (const id of this.#peers.keys()) {
      const known = configuration.members.some((member) => member.id === id) || this.#advertised.has(id);
      if (!known && id >= configuration.nextMemberId) this.#disconnect(id);
    }
  }

  /**
   * Call periodically. Disconnects members that were already removed at the previous call, which leaves time for final
   * messages. A member that missed them is notified when it reconnects.
   */
  disconnectRemoved(): void {
    this.#server.disconnect(({ member }) => this.#departed.has(memberId(member)));
    for (const id of this.#departed) this.#disconnect(id);
    this.#departed = new Set([...this.#peers.keys()].filter((id) => this.#options.wasRemoved(id)));
  }

  /** New connections use this certificate. Connections whose CA is no longer trusted are closed. */
  replaceCredentials(tls: PeerTls): void {
    this.#options.credentials.replace(tls);
    this.#server.disconnectRevoked();
  }

  /** Closes the connections of revoked servers. */
  restrict(servers: RestrictedServers): void {
    this.#options.credentials.restrict(servers);
    this.#server.disconnectRevoked();
  }

  /** The event loop lag that a peer last reported. Undefined if it has not reported any. */
  loopLagMsOf(peer: MemberId): number | undefined {
    return this.#loopLags.get(peer);
  }

  /**
   * Records the address that a connecting peer advertised. It overrides the configuration: a server that has moved is
   * reachable only this way, and a leader that is about to add this member is not in the configuration yet.
   */
  learn(id: MemberId, address: string): void {
    if (id === this.#options.self.member) return;
    const recorded = findMember(this.#options.configuration(), id)?.address;
    if (recorded === address) this.#advertised.delete(id);
    else this.#advertised.set(id, { address, recorded });
    this.#connect(id, address);
    // The peer is up, so skip the reconnect backoff: a restarted server should not have to wait for it.
    for (const link of this.#peers.get(id)?.links.values() ?? []) link.reconnectNow();
  }

  /** Asks the member at `address` to change the membership. */
  async administer(address: string, request: consensusV1.AdministerRequest): Promise<consensusV1.AdministerResponse> {
    const { name, peerAddress } = decodeAddress(address);
    const credentials = () => this.#options.credentials.forChannel(name);
    const client = this.#rpc.connect(
      consensusV1.ConsensusServiceClient,
      peerAddress,
      credentials,
      peerChannelOptions(name),
    );
    try {
      return await new Promise((resolve, reject) => {
        const deadline = this.#options.world.clock.wallMs() + administerMs;
        const call = client.administer(request, new Metadata(), { deadline }, (error, response) => {
          this.#calls.delete(call);
          if (error === null) resolve(response);
          else reject(error);
        });
        this.#calls.add(call);
      });
    } finally {
      client.close();
    }
  }

  close(): void {
    this.#delayed.close();
    for (const call of this.#calls) call.cancel();
    for (const id of [...this.#peers.keys()]) this.#disconnect(id);
    this.#server.close();
  }

  #connect(id: MemberId, address: string): void {
    const present = this.#peers.get(id);
    if (present?.address === address) return;
    for (const link of present?.links.values() ?? []) link.close();
    const { name, peerAddress } = decodeAddress(address);
    const links = new Map<Channel, OutgoingLink>();
    this.#peers.set(id, { address, links });
    for (const channel of ['urgent', 'log', 'snapshot'] as const) {
      const link = new OutgoingLink({
        world: this.#options.world,
        rpc: this.#rpc,
        credentials: this.#options.credentials,
        address: peerAddress,
        serverName: name,
        queuedBytesMax: queuedBytesMax[channel],
        reconnectMsMax: this.#options.reconnectMsMax,
        batches: channel !== 'urgent',
        hello: () => this.#hello(id),
        checkWelcome: (welcome) => this.#errorOf(welcome)?.message,
        up: () => this.#changed(id, channel, undefined),
        down: (reason) => this.#changed(id, channel, reason),
        onRemoved: (reason) => this.#options.onRemoved(reason),
        loopLagMs: () => this.#options.loopLagMs(),
      });
      links.set(channel, link);
    }
  }

  #disconnect(id: MemberId): void {
    for (const link of this.#peers.get(id)?.links.values() ?? []) link.close();
    this.#peers.delete(id);
    this.#advertised.delete(id);
    this.#loopLags.delete(id);
    if (this.#unreachable.delete(id)) this.#options.reachability(this.#unreachable);
  }

  #changed(id: MemberId, channel: Channel, problem: string | undefined): void {
    if (problem !== undefined) this.#options.peerDown(id);
    if (channel !== 'urgent') return;
    if (problem === undefined) this.#unreachable.delete(id);
    else this.#unreachable.set(id, problem);
    this.#options.reachability(this.#unreachable);
  }

  #hello(peer: MemberId): consensusV1.PeerHello {
    const { clusterId: groupId, member, directory, incarnation, protocolMin, protocolMax } = this.#options.self;
    return { groupId, member, peer, directory, incarnation, protocolMin, protocolMax, address: this.#options.address };
  }

  /** Returns why the caller is rejected, if it is. The name that it claims must match its certificate. */
  #checkHello(hello: consensusV1.PeerHello, name: string): consensusV1.PeerRefusal | undefined {
    const problem = this.#errorOf(hello);
    if (problem !== undefined) return { message: problem.message, removed: false };
    const { name: claimed } = decodeAddress(hello.address);
    if (claimed !== name) {
      const message = `member ${hello.member} claims to be server ${claimed}, but its certificate is for ${name}`;
      return { message, removed: false };
    }
    if (this.#options.wasRemoved(memberId(hello.member)))
      return { message: `member ${hello.member} was removed from the cluster`, removed: true };
    this.learn(memberId(hello.member), hello.address);
    return undefined;
  }

  #errorOf(hello: consensusV1.PeerHello): ReturnType<typeof checkHandshake> {
    const { groupId, member, peer, ...rest } = hello;
    const theirs = { ...rest, clusterId: groupId, member: memberId(member), peer: memberId(peer) };
    const mine = { ...this.#options.self, peer: theirs.member };
    return checkHandshake(mine, theirs, this.#options.configuration());
  }

  #received(hello: consensusV1.PeerHello, messages: readonly Uint8Array[]): void {
    for (const bytes of messages) {
      const decoded = decodeMessage(bytes, crc32);
      if (!decoded.ok || decoded.message.from !== hello.member) {
        this.badMessages += 1;
        continue;
      }
      this.messagesIn += 1;
      this.#options.message(decoded.message);
    }
  }
}
