import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { agentV1, grpcNetwork, type RpcNetwork, serverV1 } from '@berth/wire';
import type { World } from '@berth/world';
import { type handleUnaryCall, type ServerCredentials, status } from '@grpc/grpc-js';
import type { AgentGateway } from '../gateway/agent-gateway.ts';
import { callerOf } from '../gateway/rpc-caller.ts';
import { OpenConnections } from '../http/open-connections.ts';
import { encodeServerMessage } from '../sections/section-encoder.ts';
import type { RpcAuthenticator } from './rpc-authenticator.ts';
import type { ServerEpoch } from './server-epoch.ts';
import type { ServerService } from './server-service.ts';

export interface RpcListenerOptions {
  /** `host:port`. Port 0 selects a free port. */
  readonly address: string;
  /** Default: gRPC over TCP. */
  readonly rpc?: RpcNetwork;
  readonly credentials: ServerCredentials;
  /** Authenticates every call. */
  readonly authenticator: Pick<RpcAuthenticator, 'stream' | 'unary'>;
  readonly epoch?: Pick<ServerEpoch, 'stating' | 'membersOnly'>;
  readonly gateway: Pick<AgentGateway, 'session'>;
  readonly issuePodToken: handleUnaryCall<agentV1.PodTokenRequest, agentV1.PodToken>;
  readonly requestPodCertificate: handleUnaryCall<agentV1.PodKeyProof, agentV1.RequestedPodCertificate>;
  readonly issueServingCertificate: handleUnaryCall<agentV1.ServingCertificateRequest, agentV1.ServingCertificate>;
  readonly reviewKubeletRequest: handleUnaryCall<agentV1.KubeletRequest, agentV1.KubeletRequestReview>;
  readonly servers: Omit<ServerService, keyof Disposable>;
  readonly checkHealth: handleUnaryCall<serverV1.CheckHealthRequest, serverV1.CheckHealthResponse>;
  /** Absent if the server keeps no usage history. */
  readUsageHistory?(request: serverV1.UsageHistoryRequest): serverV1.UsageHistoryResponse | undefined;
  readonly world: World;
}

export interface RpcListener extends AsyncDisposable {
  readonly port: number;
}

const serverOptions = {
  // A fallback for the session heartbeats: closes the connections of machines that have disappeared.
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 5_000,
  'grpc.max_connection_idle_ms': 300_000,
  'grpc.max_receive_message_length': 4 * 1024 * 1024,
} as const;

const closeMs = 1_000;
/** grpc-js does not expose its sockets. On this channel, Node reports every socket that this thread accepts. */
const acceptedChannel = 'net.server.socket';

/** Opens the gRPC listener for agents and other servers. */
export async function openRpcListener(options: RpcListenerOptions): Promise<RpcListener> {
  const { address, credentials, authenticator, gateway, issuePodToken, requestPodCertificate, servers, world } =
    options;
  const server = (options.rpc ?? grpcNetwork).createServer(serverOptions);
  const stating = options.epoch?.stating(authenticator) ?? authenticator;
  const members = options.epoch?.membersOnly(authenticator) ?? authenticator;
  server.addService(sharedAgentGateway(), {
    session: stating.stream(gateway.session),
    issuePodToken: authenticator.unary(issuePodToken),
    requestPodCertificate: authenticator.unary(requestPodCertificate),
    issueServingCertificate: authenticator.unary(options.issueServingCertificate),
    reviewKubeletRequest: authenticator.unary(options.reviewKubeletRequest),
  });
  server.addService(serverV1.ServerServiceService, {
    reportSessions: members.stream(servers.reportSessions),
    findRivals: members.unary(servers.findRivals),
    readClock: stating.unary(servers.readClock),
    askNode: members.unary(servers.askNode),
    shareUsage: members.unary(servers.shareUsage),
    readUsageHistory: members.unary(usageHistoryHandler(options)),
    shareReports: members.unary(servers.shareReports),
    awaitApplied: members.unary(servers.awaitApplied),
    checkHealth: authenticator.unary(options.checkHealth),
  });
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  server.bindAsync(address, credentials, (error, port) => (error === null ? resolve(port) : reject(error)));
  const port = await promise;
  const connections = new OpenConnections();
  const note = (message: unknown): void => {
    const { socket } = message as { readonly socket: Socket };
    if (socket.localPort === port) connections.add(socket);
  };
  // The subscription is global, so it would keep a simulated server in memory after its process was killed.
  if (options.rpc === undefined) subscribe(acceptedChannel, note);
  return {
    port,
    async [Symbol.asyncDispose]() {
      const closed = new Promise<void>((done) => server.tryShutdown(() => done()));
      unsubscribe(acceptedChannel, note);
      using _limit = world.timers.after(closeMs, () => {
        server.forceShutdown();
        connections.destroyAll();
      });
      await closed;
    },
  };
}

function usageHistoryHandler({
  readUsageHistory,
}: RpcListenerOptions): handleUnaryCall<serverV1.UsageHistoryRequest, serverV1.UsageHistoryResponse> {
  return (call, respond) => {
    if (callerOf(call)?.identity.kind !== 'server')
      return respond({ code: status.PERMISSION_DENIED, details: 'for servers only' });
    respond(null, readUsageHistory?.(call.request) ?? { page: undefined, isComplete: false });
  };
}

/** The generated service, with an encoder that reuses its buffer. */
function sharedAgentGateway(): typeof agentV1.AgentGatewayService {
  const { session } = agentV1.AgentGatewayService;
  const responseSerialize = (value: agentV1.ServerMessage): Buffer => Buffer.from(encodeServerMessage(value));
  return { ...agentV1.AgentGatewayService, session: { ...session, responseSerialize } };
}
