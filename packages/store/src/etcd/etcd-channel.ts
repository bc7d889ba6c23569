import { ConnectionAttempts } from '@berth/wire';
import * as etcdV3 from '@berth/wire/etcd';
import type { World } from '@berth/world';
import { type ClientDuplexStream, Metadata } from '@grpc/grpc-js';
import type { StoreError } from '../store-error.ts';
import {
  callUnary,
  defaultRequestTimeoutMs,
  type EtcdEndpoints,
  etcdChannelOptions,
  etcdCredentials,
  type Unary,
} from './etcd-endpoints.ts';
import { isLeaderless, storeErrorOf } from './etcd-errors.ts';

/** The clients of one member, which share a connection. */
interface Clients {
  readonly endpoint: string;
  readonly kv: etcdV3.KVClient;
  readonly watch: etcdV3.WatchClient;
  readonly lease: etcdV3.LeaseClient;
}

/** Pause between two rounds over the members while etcd is electing a leader. */
const electionPauseMs = 100;

/** Called when etcd has exceeded its quota. Resolves to true if the request should be retried. */
export type FreeSpace = () => Promise<boolean>;

/** Typed calls to an etcd cluster, with failover to the next member. Failures are thrown as `StoreError`. */
export class EtcdChannel {
  readonly #world: World;
  readonly #clients: Clients[];
  readonly #connect: (endpoint: string) => Clients;
  readonly #attempts: ConnectionAttempts;
  readonly #timeoutMs: number;
  readonly #freeSpace: FreeSpace;
  /** The member on which each stream was opened. */
  readonly #origin = new WeakMap<object, number>();
  #current = 0;
  #isClosed = false;

  constructor(world: World, options: EtcdEndpoints, freeSpace: FreeSpace) {
    const secure = etcdCredentials(options.tls);
    this.#world = world;
    this.#freeSpace = freeSpace;
    this.#attempts = new ConnectionAttempts(world.clock);
    this.#connect = (endpoint) => {
      const kv = new etcdV3.KVClient(endpoint, secure, etcdChannelOptions);
      const shared = { channelOverride: kv.getChannel() };
      const watch = new etcdV3.WatchClient(endpoint, secure, shared);
      return { endpoint, kv, watch, lease: new etcdV3.LeaseClient(endpoint, secure, shared) };
    };
    this.#clients = options.endpoints.map(this.#connect);
    this.#timeoutMs = options.requestTimeoutMs ?? defaultRequestTimeoutMs;
  }

  range(request: etcdV3.RangeRequest): Promise<etcdV3.RangeResponse> {
    const metadata = request.serializable ? new Metadata() : requireLeader();
    return this.#call('read', ({ kv }) => kv.range.bind(kv), request, metadata);
  }

  txn(request: etcdV3.TxnRequest): Promise<etcdV3.TxnResponse> {
    return this.#write(({ kv }) => kv.txn.bind(kv), request);
  }

  async compact(revision: number): Promise<void> {
    await this.#write(({ kv }) => kv.compact.bind(kv), { revision, physical: false });
  }

  async grantLease(id: number, seconds: number): Promise<void> {
    await this.#write(({ lease }) => lease.leaseGrant.bind(lease), { ID: id, TTL: seconds });
  }

  async revokeLease(id: number): Promise<void> {
    await this.#write(({ lease }) => lease.leaseRevoke.bind(lease), { ID: id });
  }

  openKeepAlive(): ClientDuplexStream<etcdV3.LeaseKeepAliveRequest, etcdV3.LeaseKeepAliveResponse> {
    return this.#opened(this.#present.lease.leaseKeepAlive(requireLeader()));
  }

  /** A stream of all events of `[key, rangeEnd)` from `startRevision` on, with previous values. */
  openWatch(
    range: { readonly key: Buffer; readonly rangeEnd: Buffer },
    startRevision: number,
  ): ClientDuplexStream<etcdV3.WatchRequest, etcdV3.WatchResponse> {
    const stream = this.#opened(this.#present.watch.watch(requireLeader()));
    const value = { ...range, startRevision, prevKv: true, progressNotify: false };
    stream.write({ requestUnion: { $case: 'createRequest', value } });
    return stream;
  }

  /** Fails over from the member on which `stream` failed, unless another call has already done so. */
  failOver(stream: object): void {
    this.#failOver(this.#origin.get(stream) ?? this.#current);
  }

  close(): void {
    this.#isClosed = true;
    for (const { kv } of this.#clients) kv.close();
  }

  get #present(): Clients {
    const { kv, endpoint } = this.#clients[this.#current] as Clients;
    if (!this.#isClosed && this.#attempts.hasStalled(kv)) {
      kv.close();
      this.#clients[this.#current] = this.#connect(endpoint);
    }
    return this.#clients[this.#current] as Clients;
  }

  #opened<Stream extends object>(stream: Stream): Stream {
    this.#origin.set(stream, this.#current);
    return stream;
  }

  #failOver(member: number): void {
    if (member === this.#current) this.#current = (this.#current + 1) % this.#clients.length;
  }

  async #write<Request, Response>(
    method: (clients: Clients) => Unary<Request, Response>,
    request: Request,
  ): Promise<Response> {
    try {
      return await this.#call('write', method, request, requireLeader());
    } catch (error) {
      const { code } = error as StoreError;
      if (code !== 'disk-full' || !(await this.#freeSpace())) throw error;
      return await this.#call('write', method, request, requireLeader());
    }
  }

  /**
   * After `unavailable` nothing was applied, so each other member is tried once. While a member reports that it has no
   * leader, an election is in progress and all members are tried again.
   */
  async #call<Request, Response>(
    what: 'read' | 'write',
    method: (clients: Clients) => Unary<Request, Response>,
    request: Request,
    metadata: Metadata,
  ): Promise<Response> {
    const { clock, timers } = this.#world;
    const endMs = clock.monotonicMs() + this.#timeoutMs;
    for (;;) {
      let failure: StoreError | undefined;
      let electing = false;
      for (let attempt = 0; attempt < this.#clients.length; attempt++) {
        const used = this.#current;
        try {
          const deadline = clock.wallMs() + this.#timeoutMs;
          return await callUnary(method(this.#present), request, metadata, deadline);
        } catch (error) {
          failure = storeErrorOf(error, what);
          if (failure.code !== 'unavailable' && failure.code !== 'timeout') throw failure;
          this.#failOver(used);
          if (failure.code === 'timeout') throw failure;
          electing ||= isLeaderless(error);
        }
      }
      if (!electing || clock.monotonicMs() > endMs) throw failure;
      await timers.sleep(electionPauseMs);
    }
  }
}

/** Makes a member that has lost its leader fail requests and close streams. Otherwise they would hang forever. */
function requireLeader(): Metadata {
  const metadata = new Metadata();
  metadata.set('hasleader', 'true');
  return metadata;
}
