import type { ClusterNetworks } from './free-networks.ts';

/**
 * A machine of the local cluster: either a set of Linux namespaces (`--isolated`) or only a name and an address on this
 * machine.
 */
export interface HostPlan {
  readonly name: string;
  readonly role: 'server' | 'node';
  /** Counted from 1. */
  readonly dataCenter: number;
  readonly address: string;
}

export interface ClusterPlan {
  /** Distinguishes the resources of several local clusters on one machine; see `footprintOf`. */
  readonly number?: number;
  readonly isolated: boolean;
  /** Includes a data center that has only a server. */
  readonly dataCenters: number;
  readonly hosts: readonly HostPlan[];
  /** First two octets of all host addresses, e.g. `10.89`; data center d owns `10.89.d.0/24`, its router is `.1`. */
  readonly network: string;
  readonly podCidr: string;
  readonly serviceCidr: string;
  /** The file with the scheduler profiles. */
  readonly schedulerConfig?: string;
  /** The agents' `--offline-start`. */
  readonly offlineStart?: string;
  /** The agents' `--loop-file`. */
  readonly loopFile?: boolean;
  /** The address of the API proxy, if it is not loopback. */
  readonly doorAddress?: string;
}

/** The topology of a cluster, from the flags of `berth dev up`. */
export interface ClusterTopology {
  readonly isolated: boolean;
  /** The data centers that have nodes. */
  readonly dataCenters: number;
  readonly nodesPerDataCenter: number;
  readonly servers: number;
  /** The data center of each server, to recreate an existing cluster. Default: see `placeServers`. */
  readonly serverDataCenters?: readonly number[];
  /** The absolute path of the file with the scheduler profiles. */
  readonly schedulerConfig?: string;
  readonly offlineStart?: string;
  readonly loopFile?: boolean;
}

export const defaultTopology: ClusterTopology = { isolated: false, dataCenters: 2, nodesPerDataCenter: 2, servers: 3 };

const flagOf: Readonly<Record<'dataCenters' | 'nodesPerDataCenter' | 'servers', string>> = {
  dataCenters: '--dcs',
  nodesPerDataCenter: '--nodes',
  servers: '--servers',
};

/** Value of the label topology.kubernetes.io/zone of a data center's nodes. */
export function zoneName(dataCenter: number): string {
  return `dc-${dataCenter}`;
}

/**
 * Assigns servers to data centers round-robin. One of two data centers would then hold the majority of an odd number of
 * servers, so the last server gets a third data center, without nodes.
 */
function placeServers({ dataCenters, servers }: ClusterTopology): readonly number[] {
  const needsThird = dataCenters === 2 && servers > 1 && servers % 2 === 1;
  return Array.from({ length: servers }, (_, index) =>
    needsThird && index === servers - 1 ? 3 : (index % dataCenters) + 1,
  );
}

/** `number` is the cluster's number on this machine. */
export function planCluster(topology: ClusterTopology, networks: ClusterNetworks, number = 0): ClusterPlan {
  inRange('dataCenters', topology.dataCenters, 1, 24);
  inRange('nodesPerDataCenter', topology.nodesPerDataCenter, 1, 100);
  inRange('servers', topology.servers, 1, 7);
  const servers = (topology.serverDataCenters ?? placeServers(topology)).map((dataCenter, index): HostPlan => {
    const address = `${networks.hosts}.${dataCenter}.${11 + index}`;
    return { name: `server-${index + 1}`, role: 'server', dataCenter, address };
  });
  const nodes = Array.from({ length: topology.dataCenters * topology.nodesPerDataCenter }, (_, index): HostPlan => {
    const dataCenter = Math.floor(index / topology.nodesPerDataCenter) + 1;
    const address = `${networks.hosts}.${dataCenter}.${101 + (index % topology.nodesPerDataCenter)}`;
    return { name: `node-${index + 1}`, role: 'node', dataCenter, address };
  });
  return {
    number,
    isolated: topology.isolated,
    dataCenters: Math.max(topology.dataCenters, ...servers.map(({ dataCenter }) => dataCenter)),
    hosts: [...servers, ...nodes],
    network: networks.hosts,
    podCidr: networks.podCidr,
    serviceCidr: networks.serviceCidr,
    ...(topology.schedulerConfig === undefined ? {} : { schedulerConfig: topology.schedulerConfig }),
    ...(topology.offlineStart === undefined ? {} : { offlineStart: topology.offlineStart }),
    ...(topology.loopFile === undefined ? {} : { loopFile: topology.loopFile }),
  };
}

/** Moves the API proxy off loopback, which other containers on this machine cannot reach. */
export function openToContainers(plan: ClusterPlan): ClusterPlan {
  if (plan.isolated) throw new Error('--isolated is not supported inside a container');
  return { ...plan, doorAddress: `${plan.network}.0.1` };
}

export function proxyAddressOf({ doorAddress = '127.0.0.1' }: ClusterPlan): string {
  return doorAddress;
}

export function topologyOf(plan: ClusterPlan): ClusterTopology {
  const dataCenters = new Set(nodesOf(plan).map(({ dataCenter }) => dataCenter)).size;
  return {
    isolated: plan.isolated,
    dataCenters,
    nodesPerDataCenter: nodesOf(plan).length / dataCenters,
    servers: serversOf(plan).length,
    ...(plan.schedulerConfig === undefined ? {} : { schedulerConfig: plan.schedulerConfig }),
    ...(plan.offlineStart === undefined ? {} : { offlineStart: plan.offlineStart }),
    ...(plan.loopFile === undefined ? {} : { loopFile: plan.loopFile }),
  };
}

/** Throws if the requested topology differs from that of the existing cluster. */
export function expectTopology(plan: ClusterPlan, asked: Partial<ClusterTopology>): void {
  const topology = topologyOf(plan);
  if (asked.isolated !== undefined && asked.isolated !== topology.isolated) {
    const has = topology.isolated ? 'has isolated hosts' : 'has no isolated hosts';
    throw new Error(`the existing local cluster ${has}; \`berth dev down\` removes it`);
  }
  for (const [field, flag] of [
    ['schedulerConfig', '--scheduler-config'],
    ['offlineStart', '--offline-start'],
    ['loopFile', '--loop-file'],
  ] as const) {
    if (asked[field] === undefined || asked[field] === topology[field]) continue;
    const has = topology[field] === undefined ? 'without' : 'with a different';
    throw new Error(`the existing local cluster was created ${has} ${flag}; \`berth dev down\` removes it`);
  }
  for (const [field, flag] of Object.entries(flagOf)) {
    const [has, wanted] = [topology[field as keyof typeof flagOf], asked[field as keyof typeof flagOf]];
    if (wanted !== undefined && wanted !== has) {
      throw new Error(
        `the existing local cluster was created with ${flag} ${has}, not ${wanted}; \`berth dev down\` removes it`,
      );
    }
  }
}

export function serversOf(plan: ClusterPlan): readonly HostPlan[] {
  return plan.hosts.filter((host) => host.role === 'server');
}

export function nodesOf(plan: ClusterPlan): readonly HostPlan[] {
  return plan.hosts.filter((host) => host.role === 'node');
}

export function hostNamed(plan: ClusterPlan, name: string): HostPlan {
  const host = plan.hosts.find((each) => each.name === name);
  if (host === undefined)
    throw new Error(`host "${name}" not found; available hosts: ${plan.hosts.map((each) => each.name).join(', ')}`);
  return host;
}

/** The hosts that a name selects: one host, or all hosts of a data center, written as `dc-2`, `dc2` or `2`. */
export function hostsNamed(plan: ClusterPlan, name: string): readonly HostPlan[] {
  const [, number] = /^(?:dc-?)?(\d{1,2})$/.exec(name) ?? [];
  if (number === undefined) return [hostNamed(plan, name)];
  const hosts = plan.hosts.filter(({ dataCenter }) => dataCenter === Number(number));
  if (hosts.length === 0)
    throw new Error(`the data center must be a number from 1 to ${plan.dataCenters}, got ${Number(number)}`);
  return hosts;
}

/** Whether a majority of the servers and at least one node are outside this data center. */
export function survivesLossOf(plan: ClusterPlan, lost: number): boolean {
  const outside = (hosts: readonly HostPlan[]): number => hosts.filter(({ dataCenter }) => dataCenter !== lost).length;
  return outside(serversOf(plan)) > serversOf(plan).length / 2 && outside(nodesOf(plan)) > 0;
}

function inRange(field: keyof typeof flagOf, value: number, least: number, most: number): void {
  if (!Number.isInteger(value) || value < least || value > most) {
    throw new Error(`${flagOf[field]} must be a whole number from ${least} to ${most}, got ${value}`);
  }
}
