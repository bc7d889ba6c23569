import { isIP } from 'node:net';
import {
  ChannelCredentials,
  type ChannelOptions,
  type experimental,
  Server,
  type ServiceDefinition,
} from '@grpc/grpc-js';

/** A generated gRPC client class. */
export interface RpcClientClass<Client> {
  new (address: string, credentials: ChannelCredentials, options?: ChannelOptions): Client;
  readonly service: ServiceDefinition;
}

export type RpcServer = Pick<Server, 'addService' | 'bindAsync' | 'tryShutdown' | 'forceShutdown'>;

/** Creates the gRPC clients and servers of servers and agents. The cluster simulation replaces it. */
export interface RpcNetwork {
  connect<Client>(
    client: RpcClientClass<Client>,
    address: string,
    credentials: () => ChannelCredentials,
    options: ChannelOptions,
  ): Client;
  createServer(options: ChannelOptions): RpcServer;
}

/**
 * A long-lived client that has not connected for this long must be replaced. gRPC sets no timeout for a TCP connection
 * attempt, and the kernel doubles the pause between its SYNs up to a minute, so a healed partition would stay unnoticed.
 */
export const connectingMsMax = 6_000;

/** How long a client's connection is idle before TCP checks that the peer still knows it. */
export const tcpKeepAliveMs = 5_000;

/**
 * gRPC has no timeout for the TLS and HTTP/2 handshakes, and starts its own keepalive only after them. Without TCP
 * keepalive, a client whose server loses power during a handshake would wait forever, and never connect again.
 */
export function withTcpKeepAlive(credentials: ChannelCredentials): ChannelCredentials {
  return new KeepAliveCredentials(credentials);
}

/**
 * Credentials are the only place where grpc-js exposes the socket, through members that it marks as internal. This class
 * can go when grpc-js has an option for TCP keepalive with which `rpc-network.integration.test.ts` passes.
 */
class KeepAliveCredentials extends ChannelCredentials {
  readonly #inner: ChannelCredentials;

  constructor(inner: ChannelCredentials) {
    super();
    this.#inner = inner;
  }

  _isSecure(): boolean {
    return this.#inner._isSecure();
  }

  _equals(other: ChannelCredentials): boolean {
    return other instanceof KeepAliveCredentials && this.#inner._equals(other.#inner);
  }

  _createSecureConnector(
    ...args: Parameters<ChannelCredentials['_createSecureConnector']>
  ): experimental.SecureConnector {
    const connector = this.#inner._createSecureConnector(...args);
    omitAddressAsServerName(connector);
    return {
      connect: (socket) => connector.connect(socket.setKeepAlive(true, tcpKeepAliveMs)),
      waitForReady: () => connector.waitForReady(),
      getCallCredentials: () => connector.getCallCredentials(),
      destroy: () => connector.destroy(),
    };
  }
}

/**
 * grpc-js sends an IP address as the TLS server name, which Node.js refuses. Without a name, it verifies the address.
 * This changes a private member of grpc-js. It can go when `certificate-bundles.test.ts` passes without it.
 */
function omitAddressAsServerName(connector: experimental.SecureConnector): void {
  const { connectionOptions } = connector as { readonly connectionOptions?: { servername?: string } };
  if (isIP(connectionOptions?.servername ?? '') !== 0) delete connectionOptions?.servername;
}

export const grpcNetwork: RpcNetwork = {
  connect: (Client, address, credentials, options) => new Client(address, withTcpKeepAlive(credentials()), options),
  createServer: (options) => new Server({ 'grpc.enable_channelz': 0, ...options }),
};
