import {
  type Cidr,
  cidrContains,
  cidrOf,
  cidrSize,
  formatCidr,
  formatIpv4,
  ipNumberText,
  parseCidr,
  parseIpv4,
  parseNetwork,
} from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { perEntry } from './per-entry.ts';

export interface CheckedTable {
  readonly table: agentV1.NetworkTable;
  /** By `namespace/name`, for each Service that restricts its clients. The table has only the IPv4 ranges. */
  readonly ipv6SourceRanges: ReadonlyMap<string, readonly string[]>;
  /** One message for each entry that was dropped. */
  readonly faults: readonly string[];
}

/** The longest session affinity of Kubernetes: a day. */
const affinitySecondsMax = 86_400;
const loopback = parseCidr('127.0.0.0/8');
/** Multicast, reserved addresses and broadcast. */
const nonUnicast = parseCidr('224.0.0.0/3');
const thisNetwork = parseCidr('0.0.0.0/8');
/** A range that matches no packet. */
const noClients = '0.0.0.0/32';

/**
 * Validates a network table by parsing every address and port before it reaches the kernel or DNS clients, so that no
 * text can inject a command. Invalid entries are dropped individually, and the rest of the table is kept. The
 * same entry gives the same checked entry.
 */
export function checkedNetworkTable(received: agentV1.NetworkTable, podCidr: Cidr): CheckedTable {
  const services = received.services.map((service) => checkedService(service));
  const routes = checkedRoutes(received.routes, podCidr);
  return {
    table: { ...received, services: services.flatMap(({ entries }) => entries), routes: routes.entries },
    ipv6SourceRanges: new Map(services.flatMap(({ ipv6SourceRanges }) => ipv6SourceRanges)),
    faults: [...services.flatMap(({ faults }) => faults), ...routes.faults],
  };
}

/** Returns a function that leaves out the entries for which `read` throws, and adds a message to `faults` for each. */
function keeping(faults: string[]) {
  return <T, R>(entries: readonly T[], name: (entry: T) => string, read: (entry: T) => R): R[] =>
    entries.flatMap((entry) => {
      try {
        return [read(entry)];
      } catch (error) {
        faults.push(`${name(entry)}: ${error instanceof Error ? error.message : String(error)}`);
        return [];
      }
    });
}

const checkedService = perEntry((received: agentV1.ServiceEntry) => {
  const faults: string[] = [];
  const kept = keeping(faults);
  const entries = kept([received], serviceName, (service) => ({
    ...service,
    clusterIp: service.clusterIp === '' ? '' : hostAddress(service.clusterIp),
    ...(service.healthCheckNodePort === undefined
      ? {}
      : { healthCheckNodePort: portNumber(service.healthCheckNodePort) }),
    affinitySeconds: Math.min(service.affinitySeconds, affinitySecondsMax),
    externalIps: kept(service.externalIps, () => `external address of ${serviceName(service)}`, hostAddress),
    sourceRanges: closedRanges(
      service.sourceRanges,
      kept(
        service.sourceRanges.filter((text) => ipv6Range(text) === undefined),
        () => `source range of ${serviceName(service)}`,
        sourceRange,
      ),
    ),
    ports: kept(
      service.ports,
      ({ port }) => `port ${port} of ${serviceName(service)}`,
      (port) => ({
        ...port,
        port: portNumber(port.port),
        nodePort: portNumber(port.nodePort),
        balancerIps: port.balancerIps.map((ip) => formatIpv4(parseIpv4(ip))),
        endpoints: kept(port.endpoints, () => `endpoint of ${serviceName(service)}`, checkedEndpoint),
      }),
    ),
  }));
  const { namespace, name, sourceRanges } = received;
  const ranges = sourceRanges.flatMap((text) => ipv6Range(text) ?? []);
  const ipv6SourceRanges = sourceRanges.length === 0 ? [] : [[`${namespace}/${name}`, ranges] as const];
  return { entries, ipv6SourceRanges, faults };
});

function checkedEndpoint(endpoint: agentV1.Endpoint): agentV1.Endpoint {
  if (endpoint.share !== undefined) percentage(endpoint.share);
  const ip = hostAddress(endpoint.ip);
  portNumber(endpoint.port);
  return ip === endpoint.ip ? endpoint : { ...endpoint, ip };
}

const checkedRoutes = perEntry((received: readonly agentV1.NodeRoute[], podCidr: Cidr) => {
  const faults: string[] = [];
  // In ascending order. They do not overlap, so a new block can overlap one of them only if it overlaps a neighbour.
  const blocks: Cidr[] = [];
  const entries = keeping(faults)(
    received,
    ({ nodeName }) => `node ${nodeName}`,
    (route) => {
      const block = blockOf(route, podCidr);
      const at = positionOf(block, blocks);
      if ([blocks[at - 1], blocks[at]].some((other) => other !== undefined && overlaps(other, block)))
        throw new RangeError(`${route.podCidr} belongs to another node`);
      const checked = checkedRoute(route, block);
      blocks.splice(at, 0, block);
      return checked;
    },
  );
  return { entries, faults };
});

const blockOf = perEntry((route: agentV1.NodeRoute, podCidr: Cidr): Cidr => {
  const block = parseCidr(route.podCidr);
  if (!overlaps(podCidr, block) || cidrSize(block) > cidrSize(podCidr)) {
    throw new RangeError(`its pod CIDR must be within ${formatCidr(podCidr)}, got ${route.podCidr}`);
  }
  return block;
});

const checkedRoute = perEntry((route: agentV1.NodeRoute, block: Cidr) => ({
  ...route,
  nodeIp: formatIpv4(parseIpv4(route.nodeIp)),
  podCidr: formatCidr(block),
}));

/** The number of blocks in `sorted` that begin before this one. */
function positionOf({ base }: Cidr, sorted: readonly Cidr[]): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] as Cidr).base < base) low = middle + 1;
    else high = middle;
  }
  return low;
}

function ipv6Range(text: string): string | undefined {
  const network = parseNetwork(text);
  return network?.bits === 128 ? `${ipNumberText(network)}/${network.prefix}` : undefined;
}

function serviceName({ namespace, name }: agentV1.ServiceEntry): string {
  return `service ${namespace}/${name}`;
}

/** Accepts only unicast addresses. The host's loopback must not be reachable through a service. */
function hostAddress(text: string): string {
  const address = parseIpv4(text);
  if ([loopback, nonUnicast, thisNetwork].some((block) => cidrContains(block, address))) {
    throw new RangeError(`${text} is not a valid host address`);
  }
  return formatIpv4(address);
}

/** As in Kubernetes, the address may have host bits set. */
function sourceRange(text: string): string {
  const [, address = '', prefix = ''] = /^([0-9.]+)\/(\d{1,2})$/.exec(text) ?? [];
  if (prefix === '' || Number(prefix) > 32) throw new RangeError(`expected a CIDR such as 10.0.0.0/8, got ${text}`);
  return formatCidr(cidrOf(parseIpv4(address), Number(prefix)));
}

/** An empty list allows all clients, so a list with only invalid ranges must be turned into one that allows none. */
function closedRanges(received: readonly string[], read: string[]): string[] {
  return received.length > 0 && read.length === 0 ? [noClients] : read;
}

function portNumber(value: number): number {
  if (!Number.isInteger(value) || value < 0 || value > 65_535) throw new RangeError(`${value} is not a valid port`);
  return value;
}

function percentage(value: number): number {
  if (!(value >= 0 && value <= 100)) throw new RangeError(`${value} is not a share from 0 to 100`);
  return value;
}

function overlaps(a: Cidr, b: Cidr): boolean {
  return cidrContains(a, b.base) || cidrContains(b, a.base);
}
