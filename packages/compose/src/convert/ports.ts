import { type ContainerPort, podTemplateHash, type Service, type ServicePort } from '@berth/api';
import type { Fields } from '../document/fields.ts';
import { isAnyPort, parseRange } from '../syntax/port-mapping.ts';
import { hasOnlyInternalNetworks, lacksNetwork, networkOwner } from './networks.ts';
import { type ComposeService, type Conversion, metadataOf, present, serviceObjectName } from './object-parts.ts';

type Protocol = 'TCP' | 'UDP' | 'SCTP';

/** A container port and where it is published. */
interface PublishedPort {
  readonly target: number;
  readonly protocol: Protocol;
  /** Undefined means any free port. */
  readonly published: number | undefined;
  /** Empty for all addresses of the nodes. */
  readonly hostIp: string;
  readonly onOneNode: boolean;
  readonly appProtocol: string | undefined;
  readonly isInLongRange: boolean;
}

/** A longer range is not declared in the pod, and is divided among Services of its own. */
const shortRangeMax = 1_000;
/** More would not fit into the last-applied annotation of a Service. */
const rangePortsMax = 3_000;

/** One write allocates or frees little more than this. More ports get Services of half this size, which can change all theirs. */
const nodePortsMax = 100;

const everywhere: ReadonlySet<string> = new Set(['', '0.0.0.0']);

export const isLoopback = (address: string): boolean => address.startsWith('127.');

/** The ports that are open to the outside. These are the ones that Compose would open. */
export function publishedPorts(service: ComposeService, conversion: Conversion): readonly PublishedPort[] {
  const [owner, ports] = [networkOwner(service, conversion), filePorts(service.fields)];
  const mode = owner.fields.text('network_mode');
  const only = (open: readonly PublishedPort[], reason: string): readonly PublishedPort[] => {
    if (open.length < ports.length) service.fields.warn('ports', `ignored: ${reason}`);
    return open;
  };
  if (mode === 'none') return only([], 'with network_mode: none, a service has no network');
  if (mode === 'host')
    return only(
      ports.flatMap((port) => (port.published === port.target ? { ...port, onOneNode: true } : [])),
      'with network_mode: host, a service listens directly on the ports of its node',
    );
  return hasOnlyInternalNetworks(owner, conversion)
    ? only(
        [],
        'as in Compose, a service with only internal networks publishes no port; add another network to open them',
      )
    : ports;
}

function filePorts(fields: Fields): readonly PublishedPort[] {
  const items = fields.items('ports');
  // The ports of one range have the same place in the file.
  const ranges = Map.groupBy(items, ({ value }) => value.at);
  const mapping = (port: Fields): string => `${port.text('published')}:${port.text('target')}`;
  const withIpv4 = new Set(items.filter((port) => !port.text('host_ip')?.includes(':')).map(mapping));
  return items.flatMap((port): readonly PublishedPort[] => {
    const target = portOf(port, 'target');
    if (target === undefined) return [];
    const hostIp = port.text('host_ip') ?? '';
    const isEverywhere = everywhere.has(hostIp);
    if (!isEverywhere && hostIp.includes(':')) {
      if (!withIpv4.has(mapping(port)))
        port.error('host_ip', `not supported: IPv6 addresses such as ${hostIp}; publish the port at an IPv4 address`);
      else if (hostIp !== '::')
        port.warn('host_ip', `ignored: the port is open at its IPv4 address only, not at ${hostIp}`);
      return [];
    }
    const range = ranges.get(port.value.at) ?? [];
    const isInLongRange = range.length > shortRangeMax;
    if (isInLongRange && !(isEverywhere && port.has('published'))) {
      const limit = `with a host address or without published ports, the limit is ${shortRangeMax}`;
      if (port === range[0]) port.error('target', `the range has ${range.length} ports; ${limit}`);
      return [];
    }
    const published = port.has('published') ? portOf(port, 'published') : undefined;
    const onOneNode = !isEverywhere || port.oneOf('mode', ['host', 'ingress']) === 'host';
    return [
      {
        isInLongRange,
        target,
        protocol: protocolOf(port),
        published,
        hostIp: isEverywhere ? '' : hostIp,
        onOneNode,
        appProtocol: port.text('app_protocol'),
      },
    ];
  });
}

function declaredPorts(fields: Fields): readonly PublishedPort[] {
  return filePorts(fields).filter(({ isInLongRange }) => !isInLongRange);
}

function portOf(port: Fields, name: string): number | undefined {
  const text = port.text(name) ?? '';
  if (name === 'published' && isAnyPort(text)) return undefined;
  const range = parseRange(text);
  if (name === 'target' && range !== undefined && range.last > range.first)
    port.warn(name, `only port ${range.first} is used; write a range as "${text}:${text}"`);
  return range?.first ?? port.error(name, `expected a port from 1 to 65535, got ${JSON.stringify(text)}`);
}

function protocolOf(port: Fields): Protocol {
  const name = port.text('protocol')?.toUpperCase() ?? '';
  if (name === '' || name === 'TCP') return 'TCP';
  if (name === 'UDP' || name === 'SCTP') return name;
  port.error('protocol', `expected tcp or udp, got ${JSON.stringify(port.text('protocol'))}`);
  return 'TCP';
}

/** The ports of a container, including its host ports. */
export function containerPorts(service: ComposeService, conversion: Conversion): readonly ContainerPort[] {
  const [{ fields, name }, { namespace, stack }] = [service, conversion];
  const ports = new Map<string, ContainerPort>();
  /** The target of each `ADDRESS:PORT/PROTOCOL` of the node. */
  const hostPorts = new Map<string, number>();
  const open = publishedPorts(service, conversion).filter(({ isInLongRange }) => !isInLongRange);
  // A copy would wait for a declared port to open.
  if (lacksNetwork(service, conversion)) return [];
  const targets = new Set(open.map(({ protocol, target }) => `${target}/${protocol}`));
  const closed = declaredPorts(fields).filter(({ protocol, target }) => !targets.has(`${target}/${protocol}`));
  for (const { protocol, target } of [...exposedPorts(fields), ...closed])
    ports.set(`${target}/${protocol}`, { containerPort: target, protocol });
  for (const port of open) {
    const { hostIp, onOneNode, protocol, published, target } = port;
    const key = `${target}/${protocol}`;
    if (!onOneNode) ports.set(key, ports.get(key) ?? { containerPort: target, protocol });
    else {
      const isTaken = (each: number): boolean => hostPorts.has(`${hostIp}:${each}/${protocol}`);
      const hostPort = published ?? anyHostPort([namespace, stack, name, key], isTaken);
      // A file may repeat a port, for example through an anchor.
      if (hostPorts.get(`${hostIp}:${hostPort}/${protocol}`) === target) continue;
      hostPorts.set(`${hostIp}:${hostPort}/${protocol}`, target);
      const opened = present({ containerPort: target, protocol, hostPort, hostIP: hostIp === '' ? undefined : hostIp });
      const isFree = ports.get(key)?.hostPort === undefined;
      ports.set(isFree ? key : `${key}/${hostPort}/${hostIp}`, opened);
    }
  }
  return [...ports.values()];
}

/** Above Linux's ephemeral port range. */
const anyPorts = { first: 61_000, count: 4_536 };

/**
 * Picks a host port if the file specifies none. It is derived from the service, so that it is stable across deploys;
 * the scheduler picks a node where it is free.
 */
function anyHostPort(identity: readonly string[], isTaken: (port: number) => boolean): number {
  const start = Number.parseInt(podTemplateHash(identity), 36) % anyPorts.count;
  const portAt = (step: number): number => anyPorts.first + ((start + step) % anyPorts.count);
  let step = 0;
  while (step < anyPorts.count && isTaken(portAt(step))) step += 1;
  return portAt(step);
}

function exposedPorts(fields: Fields): readonly { readonly target: number; readonly protocol: Protocol }[] {
  return fields.texts('expose').flatMap(({ text }) => {
    const [ports = '', protocol = 'tcp'] = text.split('/');
    const range = parseRange(ports);
    if (range === undefined) {
      fields.error('expose', `expected ports such as "3000" or "8000-8010/tcp", got ${JSON.stringify(text)}`);
      return [];
    }
    // Other services reach all ports anyway.
    if (range.last - range.first >= shortRangeMax) return [];
    const kind: Protocol = ({ udp: 'UDP', sctp: 'SCTP' } as const)[protocol.toLowerCase()] ?? 'TCP';
    return Array.from({ length: range.last - range.first + 1 }, (_, index) => ({
      target: range.first + index,
      protocol: kind,
    }));
  });
}

/** The ports that the service declares in `ports` and `expose`. */
export function knownPorts(service: ComposeService): readonly ServicePort[] {
  const ports = [...exposedPorts(service.fields), ...declaredPorts(service.fields)];
  const known = new Map(ports.map((port) => [`${port.protocol}-${port.target}`.toLowerCase(), port]));
  return [...known].map(([name, { protocol, target }]) => ({ name, protocol, port: target, targetPort: target }));
}

/**
 * The Services for `ports`: a LoadBalancer that listens on every node, and a NodePort Service for ports without a
 * published number.
 */
export function publishingServices(
  service: ComposeService,
  selector: Readonly<Record<string, string>>,
  conversion: Conversion,
): readonly Service[] {
  const shared = publishedPorts(service, conversion).filter(({ onOneNode }) => !onOneNode);
  const portsOf = (ports: readonly PublishedPort[]): readonly ServicePort[] => {
    const unique = new Map<string, PublishedPort>();
    for (const port of ports) {
      const name = `${port.protocol}-${port.published ?? port.target}`.toLowerCase();
      const { target = port.target } = unique.get(name) ?? {};
      if (target !== port.target)
        service.fields.error('ports', `the port ${port.published} is published for both ${target} and ${port.target}`);
      unique.set(name, port);
    }
    return [...unique].map(([name, { appProtocol, protocol, published, target }]) =>
      present({ name, protocol, port: published ?? target, targetPort: target, appProtocol }),
    );
  };
  const make = (suffix: string, type: string, ports: readonly ServicePort[]): readonly Service[] => {
    if (ports.length === 0) return [];
    const metadata = metadataOf(
      conversion,
      `${serviceObjectName(service.name).slice(0, Math.min(52, 62 - suffix.length))}-${suffix}`,
      {
        service: service.name,
      },
    );
    const plain = type === 'LoadBalancer' ? { allocateLoadBalancerNodePorts: false } : {};
    return [{ apiVersion: 'v1', kind: 'Service', metadata, spec: { type, ...plain, selector, ports } }];
  };
  const numbered = shared.filter(({ published }) => published !== undefined);
  const single = portsOf(numbered.filter(({ isInLongRange }) => !isInLongRange));
  const names = new Set(single.map(({ name }) => name));
  const ranges = numbered.some(({ isInLongRange }) => isInLongRange)
    ? portsOf(numbered).filter(({ name }) => !names.has(name))
    : [];
  // A port stays in its Service when the range changes, so the earlier and the new ports fit together.
  const parts = Map.groupBy(
    ranges,
    ({ port, protocol = 'TCP' }) => `${protocol.toLowerCase()}-${port - (port % rangePortsMax)}`,
  );
  const unnumbered = portsOf(shared.filter(({ published }) => published === undefined));
  const partSize = unnumbered.length <= nodePortsMax ? nodePortsMax : nodePortsMax / 2;
  const anywhere = Map.groupBy(unnumbered, (_, index) => Math.floor(index / partSize));
  return [
    ...make('published', 'LoadBalancer', single),
    ...[...parts].flatMap(([block, ports]) => make(`published-${block}`, 'LoadBalancer', ports)),
    ...[...anywhere].flatMap(([part, ports]) => make(part > 0 ? `anywhere-${part}` : 'anywhere', 'NodePort', ports)),
  ];
}
