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
export interface ClusterShape {
  readonly isolated: boolean;
  readonly dataCenters: number;
  readonly nodesPerDataCenter: number;
  readonly servers: number;
  /** The absolute path of the file with the scheduler profiles. */
  readonly schedulerConfig?: string;
}

export const usualShape: ClusterShape = { isolated: false, dataCenters: 2, nodesPerDataCenter: 2, servers: 3 };

const flagOf: Readonly<Record<Exclude<keyof ClusterShape, 'isolated' | 'schedulerConfig'>, string>> = {
  dataCenters: '--dcs',
  nodesPerDataCenter: '--nodes',
  servers: '--servers',
};

/** Value of the label topology.kubernetes.io/zone of a data center's nodes. */
export function zoneName(dataCenter: number): string {
  return `dc-${dataCenter}`;
}

/** Assigns servers to data centers round-robin. `number` is the cluster's number on this machine. */
export function planCluster(shape: ClusterShape, networks: ClusterNetworks, number = 0): ClusterPlan {
  inRange('dataCenters', shape.dataCenters, 1, 24);
  inRange('nodesPerDataCenter', shape.nodesPerDataCenter, 1, 100);
  inRange('servers', shape.servers, 1, 7);
  const servers = Array.from({ length: shape.servers }, (_, index): HostPlan => {
    const dataCenter = (index % shape.dataCenters) + 1;
    const address = `${networks.hosts}.${dataCenter}.${11 + index}`;
    return { name: `server-${index + 1}`, role: 'server', dataCenter, address };
  });
  const nodes = Array.from({ length: shape.dataCenters * shape.nodesPerDataCenter }, (_, index): HostPlan => {
    const dataCenter = Math.floor(index / shape.nodesPerDataCenter) + 1;
    const address = `${networks.hosts}.${dataCenter}.${101 + (index % shape.nodesPerDataCenter)}`;
    return { name: `node-${index + 1}`, role: 'node', dataCenter, address };
  });
  return {
    number,
    isolated: shape.isolated,
    dataCenters: shape.dataCenters,
    hosts: [...servers, ...nodes],
    network: networks.hosts,
    podCidr: networks.podCidr,
    serviceCidr: networks.serviceCidr,
    ...(shape.schedulerConfig === undefined ? {} : { schedulerConfig: shape.schedulerConfig }),
  };
}

/** Moves the API proxy off loopback, which other containers on this machine cannot reach. */
export function openToContainers(plan: ClusterPlan): ClusterPlan {
  if (plan.isolated) throw new Error('--isolated is not supported inside a container');
  return { ...plan, doorAddress: `${plan.network}.0.1` };
}

export function doorAddressOf({ doorAddress = '127.0.0.1' }: ClusterPlan): string {
  return doorAddress;
}

export function shapeOf(plan: ClusterPlan): ClusterShape {
  return {
    isolated: plan.isolated,
    dataCenters: plan.dataCenters,
    nodesPerDataCenter: nodesOf(plan).length / plan.dataCenters,
    servers: serversOf(plan).length,
    ...(plan.schedulerConfig === undefined ? {} : { schedulerConfig: plan.schedulerConfig }),
  };
}

/** Throws if the requested topology differs from that of the existing cluster. */
export function expectShape(plan: ClusterPlan, asked: Partial<ClusterShape>): void {
  const shape = shapeOf(plan);
  if (asked.isolated !== undefined && asked.isolated !== shape.isolated) {
    const has = shape.isolated ? 'has isolated hosts' : 'has no isolated hosts';
    throw new Error(`the existing local cluster ${has}; \`berth dev down\` removes it`);
  }
  if (asked.schedulerConfig !== undefined && asked.schedulerConfig !== shape.schedulerConfig) {
    const has = shape.schedulerConfig === undefined ? 'without' : 'with a different';
    throw new Error(`the existing local cluster was created ${has} --scheduler-config; \`berth dev down\` removes it`);
  }
  for (const [field, flag] of Object.entries(flagOf)) {
    const [has, wanted] = [shape[field as keyof ClusterShape], asked[field as keyof ClusterShape]];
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
