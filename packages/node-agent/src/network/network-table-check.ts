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
import { changedKeys, type NetworkUpdate, putEntry } from './network-update.ts';
import { perEntry } from './per-entry.ts';
import { ServiceIndex } from './service-index.ts';

/** The longest session affinity of Kubernetes: a day. */
const affinitySecondsMax = 86_400;
const loopback = parseCidr('127.0.0.0/8');
/** Multicast, reserved addresses and broadcast. */
const nonUnicast = parseCidr('224.0.0.0/3');
const thisNetwork = parseCidr('0.0.0.0/8');
/** A range that matches no packet. */
const noClients = '0.0.0.0/32';

/**
 * The network table after every address and port was parsed, so that no text can inject a command into the kernel or
 * reach DNS clients. Invalid entries are dropped individually, and the rest of the table is kept.
 */
export class CheckedTable implements NetworkUpdate {
  version = 0;
  routes: readonly agentV1.NodeRoute[] = [];
  dns: agentV1.DnsSettings | undefined;
  /** What the last update changed. */
  changed: readonly string[] = [];
  readonly services: Map<string, agentV1.ServiceEntry> = new Map();
  readonly #podCidr: Cidr;
  readonly #checked = new Map<string, ReturnType<typeof checkedService>>();
  readonly #byEndpoint = new ServiceIndex(({ ports }) =>
    ports.flatMap(({ endpoints }) => endpoints.map(({ ip }) => ip)),
  );
  #routeFaults: readonly string[] = [];

  constructor(podCidr: Cidr) {
    this.#podCidr = podCidr;
  }

  /** Returns one message for each entry that it drops and did not drop before. */
  take(update: NetworkUpdate): readonly string[] {
    const added = (before: readonly string[] = [], after: readonly string[] = []): readonly string[] =>
      before === after ? [] : [...new Set(after).difference(new Set(before))];
    this.changed = [...changedKeys(update, this.#checked)].filter(
      (key) => update.services.get(key) !== this.#checked.get(key)?.received,
    );
    const faults = this.changed.flatMap((key) => {
      const [known, received] = [this.#checked.get(key), update.services.get(key)];
      const checked = received && checkedService(received, this.#podCidr);
      putEntry(this.#checked, key, checked);
      putEntry(this.services, key, checked?.entry);
      return added(known?.faults, checked?.faults);
    });
    this.#byEndpoint.update(this);
    const routes = checkedRoutes(update.routes, this.#podCidr);
    faults.push(...added(this.#routeFaults, routes.faults));
    this.#routeFaults = routes.faults;
    [this.version, this.routes, this.dns] = [update.version, routes.entries, update.dns];
    return faults;
  }

  withEndpointAt(ip: string): readonly agentV1.ServiceEntry[] {
    return this.#byEndpoint.get(ip);
  }

  /** Undefined unless the Service restricts its clients. Its entry has only the IPv4 ranges. */
  ipv6SourceRanges(key: string): readonly string[] | undefined {
    const ranges = this.#checked.get(key)?.received.sourceRanges ?? [];
    return ranges.length === 0 ? undefined : ranges.flatMap((text) => ipv6Range(text) ?? []);
  }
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

function checkedService(received: agentV1.ServiceEntry, podCidr: Cidr) {
  const faults: string[] = [];
  const kept = keeping(faults);
  const [entry] = kept([received], serviceName, (service) => ({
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
        ...(port.targetPort !== undefined && { targetPort: portNumber(port.targetPort) }),
        balancerIps: port.balancerIps.map((ip) => formatIpv4(parseIpv4(ip))),
        endpoints: kept(port.endpoints, () => `endpoint of ${serviceName(service)}`, checkedEndpoint),
      }),
    ),
    ...(service.stack?.own && {
      stack: { ...service.stack, own: checkedReplicas(service.stack.own, podCidr, serviceName(service), kept) },
    }),
  }));
  return { received, entry, faults };
}

/** A recorded address outside the pod range would divert other traffic, and a static one inside it could be a gateway. */
function checkedReplicas(
  own: agentV1.StackReplicas,
  podCidr: Cidr,
  title: string,
  kept: ReturnType<typeof keeping>,
): agentV1.StackReplicas {
  const address = (place: 'inside' | 'outside') => (text: string) => {
    if (cidrContains(podCidr, parseIpv4(text)) !== (place === 'inside'))
      throw new RangeError(`expected an address ${place} ${formatCidr(podCidr)}, got ${text}`);
    return hostAddress(text);
  };
  const replica = (each: agentV1.StackReplica) => ({ ...each, ip: hostAddress(each.ip) });
  return {
    ...own,
    addresses: kept(own.addresses, () => `address of ${title}`, address('inside')),
    replicas: kept(own.replicas, () => `replica of ${title}`, replica),
    staticAddresses: kept(own.staticAddresses, () => `static address of ${title}`, address('outside')),
  };
}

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
