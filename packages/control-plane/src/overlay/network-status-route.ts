import { networkSettings, networkSettingsKey, notFound, resources } from '@berth/api';
import type { AgentNetworkStatus, NetworkStatus, NodeNetworkStatus } from '@berth/api/overlay';
import { type ObjectCache, type Query, queryText } from '@berth/registry';
import { messageOf, type World } from '@berth/world';
import type { FastifyInstance } from 'fastify';
import type { OpenStream } from '../http/stream-port.ts';
import { exchange } from '../streams/proxy/proxy-exchange.ts';
import { connectToTarget } from '../streams/proxy/target-connection.ts';
import { overlayOf } from './overlay-provider.ts';

/** The response grows with the square of the node count. Further nodes are counted in `omitted`. */
export const statusNodesMax = 100;
const timeoutMs = 5000;
const responseBytesMax = 2 ** 20;

/** Takes the place of the agents on a fork. */
export interface ModelledNetwork {
  relays(): readonly string[];
  isConnected(nodeName: string): boolean;
  statusOf(nodeName: string): AgentNetworkStatus;
}

export interface NetworkStatusOptions {
  readonly modelled: ModelledNetwork | undefined;
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly openStream: OpenStream;
  readonly world: World;
}

/** `GET /berth/v1/network[?node=NAME]`: the paths between nodes, which their agents measure and nothing stores. */
export function networkStatusRoute(app: FastifyInstance, options: NetworkStatusOptions): void {
  app.get('/berth/v1/network', async (request): Promise<NetworkStatus> => {
    const { members } = overlayOf(options.cache);
    const wanted = queryText(request.query as Query, 'node');
    const selected = members
      .filter(({ name }) => wanted === undefined || name === wanted)
      .sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
    if (wanted !== undefined && selected.length === 0) throw notFound({ group: '', resource: 'nodes' }, wanted);
    const nodes = await Promise.all(
      selected.slice(0, statusNodesMax).map(async ({ name, zone, facts }): Promise<NodeNetworkStatus> => {
        const status = await agentStatus(options, name);
        return { name, zone, behindNat: facts?.isBehindNat === true, ...status };
      }),
    );
    return { ...overlayFacts(options), nodes, omitted: selected.length - nodes.length };
  });
}

export function overlayFacts({
  cache,
  modelled,
}: NetworkStatusOptions): Pick<NetworkStatus, 'overlay' | 'relays' | 'simulated'> {
  const { settings } = overlayOf(cache);
  const overlay = settings.overlay === 'on' ? 'on' : 'off';
  if (modelled === undefined) return { overlay, relays: settings.relays };
  return { overlay, relays: overlay === 'on' ? modelled.relays() : [], simulated: true };
}

/** Never rejects: without a status, the result has an `error`. */
export async function agentStatus(
  options: NetworkStatusOptions,
  nodeName: string,
): Promise<AgentNetworkStatus & Pick<NodeNetworkStatus, 'error'>> {
  const empty = { problems: [], peers: [], addresses: [] };
  const { cache, modelled } = options;
  if (modelled === undefined)
    return await askAgent(options, nodeName).catch((error: unknown) => ({ ...empty, error: messageOf(error) }));
  if (!modelled.isConnected(nodeName)) return { ...empty, error: 'the agent is not connected' };
  const { overlay } = networkSettings(cache.of(resources.configMaps).get(networkSettingsKey));
  return overlay === 'on' ? modelled.statusOf(nodeName) : empty;
}

async function askAgent({ openStream, world }: NetworkStatusOptions, nodeName: string): Promise<AgentNetworkStatus> {
  const stop = new AbortController();
  const late = Promise.withResolvers<never>();
  using _timer = world.timers.after(timeoutMs, () =>
    late.reject(new Error(`the agent did not respond within ${timeoutMs / 1000} s`)),
  );
  const ask = async (): Promise<AgentNetworkStatus> => {
    const route = { kind: 'node', nodeName, podUid: '' } as const;
    const connection = await connectToTarget(openStream, { port: 0, route }, stop.signal);
    const { message } = await exchange(connection, 'localhost', {
      method: 'GET',
      path: '/network',
      headers: {},
      body: undefined,
    });
    if (message.statusCode !== 200) throw new Error(`the agent responded with ${message.statusCode}`);
    let text = '';
    for await (const chunk of message.setEncoding('utf8')) {
      text += chunk;
      if (text.length > responseBytesMax) throw new Error("the agent's response is too large");
    }
    return checkedStatus(JSON.parse(text));
  };
  return await Promise.race([ask(), late.promise]).finally(() => stop.abort());
}

/** Keeps only known fields of the right types, so that one node cannot break the response for the others. */
function checkedStatus(value: unknown): AgentNetworkStatus {
  const pick = <T>(item: unknown, types: Readonly<Record<string, string>>): T => {
    const fields = Object.entries(item ?? {}).filter(([name, field]) => typeof field === types[name]);
    return Object.fromEntries(fields) as T;
  };
  const list = (items: unknown): readonly unknown[] => (Array.isArray(items) ? items : []);
  const { problems, peers, addresses, avoided } = (value ?? {}) as Record<string, unknown>;
  const { nodes, zones } = (avoided ?? {}) as Record<string, unknown>;
  const texts = (items: unknown) => list(items).filter((item) => typeof item === 'string');
  const peerTypes = {
    ...{ node: 'string', path: 'string', relay: 'string', note: 'string', encrypted: 'boolean', reachable: 'boolean' },
    ...{ roundTripMs: 'number', lossRatio: 'number', mtu: 'number' },
  };
  return {
    ...pick<object>(value, { wireGuard: 'string' }),
    problems: texts(problems),
    ...(avoided === undefined ? {} : { avoided: { nodes: texts(nodes), zones: texts(zones) } }),
    peers: list(peers).map((peer) => ({ node: '', path: 'none', encrypted: false, ...pick<object>(peer, peerTypes) })),
    addresses: list(addresses).map((held) => ({
      address: '',
      pool: '',
      ...pick<object>(held, { address: 'string', pool: 'string' }),
    })),
  };
}
