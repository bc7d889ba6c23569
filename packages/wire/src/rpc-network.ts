import { type ChannelCredentials, type ChannelOptions, Server, type ServiceDefinition } from '@grpc/grpc-js';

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

export const grpcNetwork: RpcNetwork = {
  connect: (Client, address, credentials, options) => new Client(address, credentials(), options),
  createServer: (options) => new Server(options),
};
