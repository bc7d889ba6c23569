import { agentV1, type serverV1 } from '@berth/wire';
import type { World } from '@berth/world';
import { Metadata } from '@grpc/grpc-js';
import type { AgentGateway } from '../gateway/agent-gateway.ts';
import { unreachable } from '../gateway/node-errors.ts';
import type { StreamExchange } from '../gateway/stream-exchange.ts';
import type { OpenStream } from '../http/stream-port.ts';
import type { ServerClients } from './server-clients.ts';

export interface StreamRouterOptions {
  readonly gateway: Pick<AgentGateway, 'askAgent' | 'metrics'>;
  readonly exchange: StreamExchange;
  readonly clients: ServerClients;
  readonly world: World;
  /** `host:port` of this server's API, where agents connect. */
  readonly apiAddress: string;
  /** `host:port` of the other servers' gateways. */
  otherGateways(): readonly string[];
}

const askTimeoutMs = 1_500;
/**
 * Time for an agent to reconnect after its server stops. A single failed connection would end a whole `kubectl
 * port-forward`.
 */
const reconnectTimeoutMs = 5_000;
const retryMs = 250;

/**
 * Asks a node's agent to connect to this server, through the server that holds its session, which is not needed
 * afterwards. All servers are queried in parallel: there are few, and it works without a leader.
 */
export function streamRouter(options: StreamRouterOptions): OpenStream {
  const { apiAddress, clients, exchange, gateway, otherGateways, world } = options;
  return (nodeName, request, signal) =>
    exchange.open(nodeName, request, signal, async (asked) => {
      const message = { ...asked, serverAddress: apiAddress };
      const query = { nodeName, openTunnel: Buffer.from(agentV1.OpenTunnel.encode(message).finish()) };
      const find = async (): Promise<{ readonly asked: boolean } | undefined> => {
        const here = gateway.askAgent(nodeName, message);
        if (here.found) {
          gateway.metrics.tunnels.inc({ route: 'local' });
          return here;
        }
        const there = await Promise.any(otherGateways().map((address) => ask(clients.to(address), query, world))).catch(
          () => undefined,
        );
        if (there !== undefined) gateway.metrics.tunnels.inc({ route: 'relay' });
        return there;
      };
      const untilMs = world.clock.monotonicMs() + reconnectTimeoutMs;
      let response = await find();
      while (response === undefined && !signal.aborted && world.clock.monotonicMs() < untilMs) {
        await world.timers.sleep(retryMs);
        response = await find();
      }
      if (response === undefined) throw unreachable(nodeName, 'its agent is not connected to any reachable server');
      if (!response.asked) throw unreachable(nodeName, 'its agent is not reading its messages');
    });
}

/** Rejects if the server does not have the session or does not respond. */
function ask(
  client: serverV1.ServerServiceClient,
  query: serverV1.AskNodeRequest,
  { clock }: World,
): Promise<serverV1.AskNodeResponse> {
  const { promise, resolve, reject } = Promise.withResolvers<serverV1.AskNodeResponse>();
  client.askNode(query, new Metadata(), { deadline: clock.wallMs() + askTimeoutMs }, (error, response) => {
    if (error === null && response.found) resolve(response);
    else reject(error ?? new Error('the server has no session for this node'));
  });
  return promise;
}
