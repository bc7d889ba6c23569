import { buildVersionAnnotation, type Node, zoneLabel } from '@berth/api';
import { policySection } from '@berth/api/network-policy';
import { overlaySection } from '@berth/api/overlay';
import type { NodeIdentity } from '../../packages/node-agent/src/identity/node-identity.ts';
import { silentLog } from '../../packages/node-agent/src/logging/log.ts';
import type { Host, SimProcess } from '../../packages/simulation/src/cluster/machine/host.ts';
import { simulatedRpc } from '../../packages/simulation/src/cluster/machine/rpc-client.ts';
import { openHollowNode } from '../support/node-agent/hollow-node.ts';
import { type ModelServers, settings } from './model-servers.ts';

const capacity = { cpu: '8', memory: '32Gi', pods: '110' };
const sections = [overlaySection.name, policySection.name];

/** The Node that the agent of this host reports. */
export function describeNode({ ip, zone }: Host): Node {
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { labels: { [zoneLabel]: zone }, annotations: { [buildVersionAnnotation]: '0.6.0' } },
    spec: {},
    status: { capacity, allocatable: capacity, addresses: [{ type: 'InternalIP', address: ip }] },
  };
}

export function identityOf(nodeName: string, { all, store }: ModelServers): NodeIdentity {
  const keys = { privateKey: '', certificate: '', caCertificate: '' };
  return { ...keys, nodeName, clusterId: store.clusterId, servers: all.map(({ member }) => member), settings };
}

/** Hollow agents with the product's session client. Node N is in zone N modulo the number of zones. */
export class ModelNodes {
  readonly hosts: readonly Host[];
  /** By node name. */
  readonly running: Map<string, SimProcess> = new Map();
  /** The number of sessions that have ended, by the agent's reason. */
  readonly ended: Map<string, number> = new Map();
  readonly #servers: ModelServers;
  sessions = 0;

  constructor(servers: ModelServers, count: number, zones: number) {
    this.#servers = servers;
    this.hosts = Array.from({ length: count }, (_, at) => {
      const ip = `10.0.${Math.floor(at / 250)}.${1 + (at % 250)}`;
      return servers.addHost({ name: `node-${at}`, role: 'node', ip, zone: `dc-${at % zones}` });
    });
  }

  start(host: Host): void {
    const servers = this.#servers;
    const process = servers.processOn(host);
    const warn = ({ reason = '' }: { readonly reason?: string }, message: string): unknown =>
      message === 'session ended' && this.ended.set(reason, (this.ended.get(reason) ?? 0) + 1);
    this.running.set(host.name, process);
    void process.later(process.world.random.integer(1_000), () =>
      openHollowNode({
        identity: identityOf(host.name, servers),
        capacity,
        network: { metadata: describeNode(host).metadata, address: host.ip, sections, reports: {} },
        rpc: simulatedRpc(servers.network, process),
        world: process.world,
        log: { ...silentLog, warn },
        onSession: () => void this.sessions++,
        onRemoved: (reason) => void servers.errors.push(`${host.name} was removed: ${reason}`),
      }),
    );
  }

  losePower(host: Host): void {
    host.isUp = false;
    this.running.get(host.name)?.kill();
    this.running.delete(host.name);
  }
}
