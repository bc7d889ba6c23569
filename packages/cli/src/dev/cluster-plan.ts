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
  readonly dataCenters: number;
  readonly hosts: readonly HostPlan[];
  /** First two octets of all host addresses, e.g. `10.89`; data center d owns `10.89.d.0/24`, its router is `.1`. */
  readonly network: string;
  readonly podCidr: string;
  readonly serviceCidr: string;
  /** The file with the scheduler profiles. */
  readonly schedulerConfig?: string;
  /** The address of the API proxy, if it is not loopback. */
  readonly doorAddress?: string;
}

/** The topology of a cluster, from the flags of `berth dev up`. */
export interface ClusterTopology {
  readonly isolated: boolean;
  readonly dataCenters: number;
  readonly nodesPerDataCenter: number;
  readonly servers: number;
  /** The absolute path of the file with the scheduler profiles. */
  readonly schedulerConfig?: string;
}

export const defaultTopology: ClusterTopology = { isolated: false, dataCenters: 2, nodesPerDataCenter: 2, servers: 3 };

const flagOf: Readonly<Record<Exclude<keyof ClusterTopology, 'isolated' | 'schedulerConfig'>, string>> = {
  dataCenters: '--dcs',
  nodesPerDataCenter: '--nodes',
  servers: '--servers',
};

/** Value of the label topology.kubernetes.io/zone of a data center's nodes. */
export function zoneName(dataCenter: number): string {
  return `dc-${dataCenter}`;
}

/** Assigns servers to data centers round-robin. `number` is the cluster's number on this machine. */
export function planCluster(topology: ClusterTopology, networks: ClusterNetworks, number = 0): ClusterPlan {
  inRange('dataCenters', topology.dataCenters, 1, 24);
  inRange('nodesPerDataCenter', topology.nodesPerDataCenter, 1, 100);
  inRange('servers', topology.servers, 1, 7);
  const servers = Array.from({ length: topology.servers }, (_, index): HostPlan => {
    const dataCenter = (index % topology.dataCenters) + 1;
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
    dataCenters: topology.dataCenters,
    hosts: [...servers, ...nodes],
    network: networks.hosts,
    podCidr: networks.podCidr,
    serviceCidr: networks.serviceCidr,
    ...(topology.schedulerConfig === undefined ? {} : { schedulerConfig: topology.schedulerConfig }),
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
  return {
    isolated: plan.isolated,
    dataCenters: plan.dataCenters,
    nodesPerDataCenter: nodesOf(plan).length / plan.dataCenters,
    servers: serversOf(plan).length,
    ...(plan.schedulerConfig === undefined ? {} : { schedulerConfig: plan.schedulerConfig }),
  };
}

/** Throws if the requested topology differs from that of the existing cluster. */
export function expectTopology(plan: ClusterPlan, asked: Partial<ClusterTopology>): void {
  const topology = topologyOf(plan);
  if (asked.isolated !== undefined && asked.isolated !== topology.isolated) {
    const has = topology.isolated ? 'has isolated hosts' : 'has no isolated hosts';
    throw new Error(`the existing local cluster ${has}; \`berth dev down\` removes it`);
  }
  if (asked.schedulerConfig !== undefined && asked.schedulerConfig !== topology.schedulerConfig) {
    const has = topology.schedulerConfig === undefined ? 'without' : 'with a different';
    throw new Error(`the existing local cluster was created ${has} --scheduler-config; \`berth dev down\` removes it`);
  }
  for (const [field, flag] of Object.entries(flagOf)) {
    const [has, wanted] = [topology[field as keyof ClusterTopology], asked[field as keyof ClusterTopology]];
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

function inRange(field: keyof typeof flagOf, value: number, least: number, most: number): void {
  if (!Number.isInteger(value) || value < least || value > most) {
    throw new Error(`${flagOf[field]} must be a whole number from ${least} to ${most}, got ${value}`);
  }
}
