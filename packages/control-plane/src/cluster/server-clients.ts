import { ConnectionAttempts, channelOptions, grpcNetwork, type RpcNetwork, serverV1 } from '@berth/wire';
import { type Clock, realWorld } from '@berth/world';
import type { ChannelCredentials } from '@grpc/grpc-js';

/** A lost server must be detected, and reconnected, within about a second. */
const serverChannel = channelOptions({
  // Any DNS name works here, because servers are identified by the organization in their certificate.
  'grpc.ssl_target_name_override': 'kubernetes.default.svc',
  'grpc.keepalive_time_ms': 5_000,
  'grpc.keepalive_timeout_ms': 2_000,
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 1_000,
  // A new client must not share the connection attempt of the one that it replaces.
  'grpc.use_local_subchannel_pool': 1,
});

/** One connection to each other server, opened when first needed. */
export class ServerClients implements Disposable {
  readonly #credentials: ChannelCredentials;
  readonly #rpc: RpcNetwork;
  readonly #clients = new Map<string, serverV1.ServerServiceClient>();
  readonly #attempts: ConnectionAttempts;

  constructor(credentials: ChannelCredentials, rpc: RpcNetwork = grpcNetwork, clock: Clock = realWorld.clock) {
    this.#attempts = new ConnectionAttempts(clock);
    this.#rpc = rpc;
    this.#credentials = credentials;
  }

  /** `gatewayAddress`: `host:port`. */
  to(gatewayAddress: string): serverV1.ServerServiceClient {
    let client = this.#clients.get(gatewayAddress);
    if (client === undefined || this.#attempts.hasStalled(client)) {
      client?.close();
      client = this.connect(gatewayAddress);
      this.#clients.set(gatewayAddress, client);
    }
    return client;
  }

  /** A separate connection, which the caller closes. */
  connect(gatewayAddress: string): serverV1.ServerServiceClient {
    return this.#rpc.connect(serverV1.ServerServiceClient, gatewayAddress, () => this.#credentials, serverChannel);
  }

  /**
   * Call after this server's certificate changes. Calls in progress continue, and new calls use the new certificate.
   */
  reconnect(): void {
    this[Symbol.dispose]();
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients.values()) client.close();
    this.#clients.clear();
  }
}
