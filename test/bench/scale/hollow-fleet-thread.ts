import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { buildVersionAnnotation, nodeTasksSection, poolAddressSection, zoneLabel } from '@berth/api';
import { drillSection } from '@berth/api/drill';
import { proxySection, publicDnsSection } from '@berth/api/ingress';
import { policySection } from '@berth/api/network-policy';
import { overlaySection } from '@berth/api/overlay';
import { JoinError, joinCluster } from '@berth/control-plane';
import { agentV1, grpcNetwork, type RpcNetwork } from '@berth/wire';
import { raisePriority } from '@berth/world';
import { type ChannelCredentials, makeClientConstructor } from '@grpc/grpc-js';
import { type Log, silentLog } from '../../../packages/node-agent/src/logging/log.ts';
import { type HollowNode, openHollowNode } from '../../support/node-agent/hollow-node.ts';
import { inParallel } from '../kubernetes/waiting.ts';

export interface FleetData {
  /** The URL of a server's API. */
  readonly url: string;
  readonly token: string;
  readonly zones: number;
}

/** Each request is answered with the `FleetCounts`. Node N is in zone N modulo the number of zones. */
export type FleetRequest =
  | { readonly kind: 'add'; readonly nodes: number }
  | { readonly kind: 'stop-zone'; readonly zone: number }
  | { readonly kind: 'count' };

export interface FleetCounts {
  /** Of the messages from the servers, without the framing of gRPC and TLS. */
  readonly bytes: number;
  readonly sessions: number;
  /** The number of sessions that have ended, by the agent's reason. */
  readonly ended: Readonly<Record<string, number>>;
}

const usageEveryMs = 5_000;
const sections = [
  overlaySection,
  poolAddressSection,
  policySection,
  nodeTasksSection,
  proxySection,
  publicDnsSection,
  drillSection,
].map(({ name }) => name);

const { url, token, zones } = workerData as FleetData;
const counts = { bytes: 0, sessions: 0, ended: {} as Record<string, number> };
const log: Log = {
  ...silentLog,
  warn({ reason }: { readonly reason?: string }, message) {
    if (message === 'session ended') counts.ended[`${reason}`] = (counts.ended[`${reason}`] ?? 0) + 1;
  },
};
const nodes = new Map<number, HollowNode>();
let added = 0;

function decode(bytes: Buffer): agentV1.ServerMessage {
  counts.bytes += bytes.length;
  return agentV1.ServerMessage.decode(bytes);
}

const service = agentV1.AgentGatewayService;
const CountingClient = makeClientConstructor(
  { ...service, session: { ...service.session, responseDeserialize: decode } },
  'AgentGateway',
);

/** For one node. Its credentials are parsed once, because this thread reconnects hundreds of nodes at a time. */
function countingNetwork(): RpcNetwork {
  let parsed: ChannelCredentials | undefined;
  return {
    ...grpcNetwork,
    connect(client, address, credentials, options) {
      const own = parsed ?? credentials();
      parsed = own;
      return grpcNetwork.connect(CountingClient as unknown as typeof client, address, () => own, options);
    },
  };
}

async function join(name: string): ReturnType<typeof joinCluster> {
  for (; ; await sleep(500)) {
    try {
      return await joinCluster({ url, token, name, timeoutMs: 120_000 });
    } catch (error) {
      if (!(error instanceof JoinError && error.retry)) throw error;
    }
  }
}

async function addNode(at: number): Promise<void> {
  const [nodeName, zone] = [`node-${at}`, at % zones];
  const key = (): string => randomBytes(32).toString('base64');
  const keys = { mesh: key(), client: key(), relay: key() };
  const inZone = Math.floor(at / zones);
  const node = await openHollowNode({
    identity: { ...(await join(nodeName)), nodeName },
    capacity: { cpu: '8', memory: '32Gi', pods: '110' },
    network: {
      metadata: { labels: { [zoneLabel]: `dc-${zone}` }, annotations: { [buildVersionAnnotation]: '0.6.0' } },
      address: `10.${zone}.${Math.floor(inZone / 250)}.${2 + (inZone % 250)}`,
      sections,
      reports: {
        [overlaySection.name]: { keys, isBehindNat: false, sharesNetwork: false, subnets: [`10.${zone}.0.0/16`] },
      },
    },
    rpc: countingNetwork(),
    hasLifecycle: true,
    log,
    onSession: () => void counts.sessions++,
    onRemoved(reason) {
      throw new Error(`${nodeName} was removed: ${reason}`);
    },
  });
  nodes.set(at, node);
  setInterval(() => nodes.has(at) && node.reportUsage(), usageEveryMs);
}

async function serve(request: FleetRequest): Promise<void> {
  if (request.kind === 'add') await inParallel(request.nodes, 16, () => addNode(added++));
  if (request.kind === 'stop-zone')
    for (const [at, node] of nodes)
      if (at % zones === request.zone && nodes.delete(at)) void node[Symbol.asyncDispose]();
  parentPort?.postMessage(counts);
}

// Like real agents and the servers. This includes the threads of the garbage collector, for which this one waits.
raisePriority();
parentPort?.on('message', (request: FleetRequest) => void serve(request));
