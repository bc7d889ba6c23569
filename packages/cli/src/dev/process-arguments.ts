import { join } from 'node:path';
import type { ClusterPlan, HostPlan } from './cluster-plan.ts';
import { serversOf, zoneName } from './cluster-plan.ts';

/** All servers of a local cluster use the same ports, because each has its own address. */
export const apiPort = 6443;
const gatewayPort = 6444;
const peerPort = 6445;

const region = 'local';

export function apiUrl(host: HostPlan): string {
  return `https://${host.address}:${apiPort}`;
}

/** How a server or agent joins the cluster. Not needed if its data directory shows that it has joined. */
export interface JoinOptions {
  /** The token is passed in a file, because command lines are visible to other users. */
  readonly tokenFile: string;
  readonly urls: readonly string[];
}

export interface HostFiles {
  readonly dataDir: string;
  /** A node's engine socket, as seen from that node. */
  readonly engineSocket: string;
  /** Set for a node that has its own directory for CSI plugins. */
  readonly kubeletDir?: string | undefined;
  /** Set for a node that shares `/var/log` with others. */
  readonly containerLogDir?: string | undefined;
}

/** The arguments of a host's `berth` process. */
export function processArguments(
  plan: ClusterPlan,
  host: HostPlan,
  files: HostFiles,
  joining: JoinOptions | undefined,
): readonly string[] {
  return host.role === 'server'
    ? serverArguments(plan, host, files, joining)
    : agentArguments(plan, host, files, joining);
}

function serverArguments(
  plan: ClusterPlan,
  host: HostPlan,
  { dataDir }: HostFiles,
  joining: JoinOptions | undefined,
): readonly string[] {
  return [
    'server',
    ...flags({
      name: host.name,
      'data-dir': dataDir,
      listen: `${host.address}:${apiPort}`,
      'gateway-listen': `${host.address}:${gatewayPort}`,
      'peer-listen': `${host.address}:${peerPort}`,
      'advertise-address': host.address,
      region,
      zone: zoneName(host.dataCenter),
      'pod-cidr': plan.podCidr,
      'service-cidr': plan.serviceCidr,
      ...(plan.schedulerConfig === undefined ? {} : { 'scheduler-config': plan.schedulerConfig }),
      ...(plan.doorAddress === undefined ? {} : { 'tls-san': plan.doorAddress }),
    }),
    ...(joining === undefined ? [] : joining.urls.flatMap((url) => ['--join', url])),
    ...(joining === undefined ? [] : ['--token-file', joining.tokenFile]),
  ];
}

function agentArguments(
  plan: ClusterPlan,
  host: HostPlan,
  { containerLogDir, dataDir, engineSocket, kubeletDir }: HostFiles,
  joining: JoinOptions | undefined,
): readonly string[] {
  return [
    'agent',
    ...flags({
      name: host.name,
      'data-dir': dataDir,
      'node-ip': host.address,
      region,
      zone: zoneName(host.dataCenter),
      'engine-socket': engineSocket,
      // CSI drivers serve a whole machine. When nodes share one, keep the drivers' files in the data directory.
      'kubelet-dir': kubeletDir ?? join(dataDir, 'kubelet'),
      ...(containerLogDir === undefined ? {} : { 'container-log-dir': containerLogDir }),
      ...(plan.offlineStart === undefined ? {} : { 'offline-start': plan.offlineStart }),
      // Disable image GC: a local cluster's images are built here and may not be available elsewhere.
      'image-gc-high-threshold': '100',
    }),
    ...(plan.loopFile === true ? ['--loop-file'] : []),
    ...serversOf(plan).flatMap((server) => ['--server', apiUrl(server)]),
    ...(joining === undefined ? [] : ['--token-file', joining.tokenFile]),
  ];
}

function flags(values: Readonly<Record<string, string>>): readonly string[] {
  return Object.entries(values).flatMap(([name, value]) => [`--${name}`, value]);
}
