import { cidrContains, parseCidr, parseIpv4 } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import type { LocalNode, Protocol, ServiceTarget } from './service-targets.ts';

/** A predicate on a local address and port. `0.0.0.0` means all addresses. */
export type PortPredicate = (protocol: Protocol, ip: string, port: number) => boolean;

export interface OwnersInput {
  readonly services: readonly agentV1.ServiceEntry[];
  /** All pod CIDRs of the cluster. */
  readonly podCidrs: readonly string[];
  /** The service CIDR, if known. */
  readonly serviceCidr: string | undefined;
  /** Nodes whose pods are on this machine. */
  readonly localNodes: readonly (LocalNode & Pick<agentV1.NodeRoute, 'publicIp'>)[];
  /** Addresses of this machine besides those of its nodes. */
  readonly ownAddresses?: readonly string[];
  /** Addresses of the cluster's nodes and servers. Those of other machines are never translated here. */
  readonly hostAddresses?: readonly string[];
  /** True where a program of the machine listens, or a port is reserved for a server or the agent. */
  readonly isTaken: PortPredicate;
}

/** Where this machine sends traffic to one port of a Service, besides its cluster IP. */
export interface OwnedAddresses {
  readonly target: ServiceTarget;
  /** External IPs that belong to no machine of the cluster. */
  readonly externalIps: string[];
  /** External IPs that are addresses of this machine. */
  readonly localExternalIps: string[];
  readonly balancerIps: string[];
  /** Public addresses that a router translates to `balancerIps`. Many routers do not do that for clients behind them. */
  readonly routerIps: string[];
  /** 0 for none. */
  readonly nodePort: number;
  /** Addresses of this machine at which a program keeps the node port. */
  readonly nodePortExceptions: readonly string[];
}

export interface AddressOwners {
  readonly owned: readonly OwnedAddresses[];
  /** One sentence for each address and port that a Service asks for and does not get. */
  readonly conflicts: readonly string[];
}

const loopback = '127.0.0.1';
const everywhere = '0.0.0.0';

/**
 * Gives each address and port to one owner. In order of precedence: the service and pod ranges, programs of the machine, node ports, and then the
 * oldest Service that asks for it as an external IP or as a load balancer. Admission rejects most conflicts; stored Services may still have them.
 */
export function addressOwners(targets: readonly ServiceTarget[], input: OwnersInput): AddressOwners {
  const table = new OwnerTable(targets, input);
  const owned = targets.map((target) => table.nodePortOf(target));
  const machines = new Set(input.hostAddresses);
  const publicIpsOf = publicAddresses(input);
  for (const entry of owned.toSorted((a, b) => a.target.createdAtMs - b.target.createdAtMs)) {
    const { target } = entry;
    const claim = (ip: string): boolean => table.claim(target, ip);
    const [, ...externalIps] = new Set(target.addresses);
    entry.balancerIps.push(...target.balancerIps.filter(claim));
    for (const ip of publicIpsOf(entry).filter(claim))
      (table.own.has(ip) ? entry.balancerIps : entry.routerIps).push(ip);
    // Users of this machine reach a load balancer at localhost too.
    if (entry.balancerIps.length > 0 && claim(loopback)) entry.balancerIps.push(loopback);
    for (const ip of externalIps) {
      if (table.own.has(ip)) {
        if (claim(ip)) entry.localExternalIps.push(ip);
      } else if (!machines.has(ip) && claim(ip)) entry.externalIps.push(ip);
    }
  }
  return { owned, conflicts: table.conflicts };
}

/** The public addresses in a load balancer's status whose local nodes have given it the port. */
function publicAddresses({ localNodes, services }: OwnersInput): (entry: OwnedAddresses) => readonly string[] {
  const nodes = localNodes.filter(({ nodeIp, publicIp = nodeIp }) => publicIp !== nodeIp);
  if (nodes.length === 0) return () => [];
  const listed = new Map(
    services.map(({ name, namespace, ports }) => [
      `${namespace}/${name}`,
      ports.find(({ balancerIps }) => balancerIps.length > 0)?.balancerIps,
    ]),
  );
  return ({ balancerIps, target }) =>
    (listed.get(target.name) ?? []).filter((ip) =>
      nodes.some(({ nodeIp, publicIp }) => publicIp === ip && balancerIps.includes(nodeIp)),
    );
}

class OwnerTable {
  readonly own: ReadonlySet<string>;
  readonly conflicts: string[] = [];
  readonly #isTaken: PortPredicate;
  readonly #isInternal: (ip: string) => boolean;
  /** Services by `protocol ip port`; node ports are listed at `0.0.0.0`. */
  readonly #owners = new Map<string, string>();

  constructor(targets: readonly ServiceTarget[], input: OwnersInput) {
    const { isTaken, localNodes, ownAddresses = [], podCidrs, serviceCidr, services } = input;
    this.own = new Set([loopback, ...ownAddresses, ...localNodes.map(({ nodeIp }) => nodeIp)]);
    this.#isTaken = isTaken;
    const ranges = [...podCidrs, ...(serviceCidr === undefined ? [] : [serviceCidr])].map(parseCidr);
    const clusterIps = new Set(targets.map(({ clusterIp }) => clusterIp));
    this.#isInternal = (ip) => clusterIps.has(ip) || ranges.some((range) => cidrContains(range, parseIpv4(ip)));
    for (const { name, nodePort, protocol } of targets)
      if (nodePort !== 0) this.#owners.set(`${protocol} ${everywhere} ${nodePort}`, name);
    for (const { healthCheckNodePort: port = 0, name, namespace } of services)
      if (port !== 0) this.#owners.set(`tcp ${everywhere} ${port}`, `${namespace}/${name}`);
  }

  nodePortOf(target: ServiceTarget): OwnedAddresses {
    const { nodePort, protocol } = target;
    const isTakenAt = (ip: string): boolean => nodePort !== 0 && this.#isTaken(protocol, ip, nodePort);
    const isLost = isTakenAt(everywhere);
    const exceptions = isLost ? [] : [...this.own].filter(isTakenAt);
    for (const ip of isLost ? [everywhere] : exceptions) this.#reject(target, ip, nodePort, hostProcess);
    const addresses = { externalIps: [], localExternalIps: [], balancerIps: [], routerIps: [] };
    return { target, ...addresses, nodePort: isLost ? 0 : nodePort, nodePortExceptions: exceptions };
  }

  /** Takes the port of a Service at an address; false when it has another owner. */
  claim(target: ServiceTarget, ip: string): boolean {
    const { name, port, protocol } = target;
    const owner = this.#otherOwner(target, ip);
    if (owner === undefined) this.#owners.set(`${protocol} ${ip} ${port}`, name);
    else this.#reject(target, ip, port, owner);
    return owner === undefined;
  }

  #otherOwner({ balancerIps, name, port, protocol }: ServiceTarget, ip: string): string | undefined {
    if (!balancerIps.includes(ip) && this.#isInternal(ip)) return 'the service or pod range';
    const isOwn = this.own.has(ip);
    if (isOwn && this.#isTaken(protocol, ip, port)) return hostProcess;
    const holder = (isOwn ? [everywhere, ip] : [ip])
      .map((address) => this.#owners.get(`${protocol} ${address} ${port}`))
      .find((other) => other !== undefined && other !== name);
    return holder === undefined ? undefined : `service ${holder}`;
  }

  #reject({ name, protocol }: ServiceTarget, ip: string, port: number, owner: string): void {
    this.conflicts.push(`service ${name} cannot use ${ip}:${port}/${protocol}: it belongs to ${owner}`);
  }
}

const hostProcess = 'a process on this host';
