import type { HostCommands } from '../host/host-commands.ts';
import { deleteFlows, separateDeletionsMax } from './connection-tracking.ts';
import { hostAddresses } from './host-addresses.ts';
import type { ServiceTarget } from './service-targets.ts';

/** A UDP address and port on this host that is forwarded to a pod. */
export interface UdpPort {
  /** Empty = every address of this machine. */
  readonly ip: string;
  readonly port: number;
}

interface Flow {
  readonly from: string;
  readonly fromPort: string;
  readonly to: string;
  readonly toPort: string;
}

/** The UDP addresses and ports at which services have endpoints. */
export function servedUdpPorts(targets: readonly ServiceTarget[]): readonly UdpPort[] {
  return targets.flatMap(({ protocol, port, nodePort, endpoints, addresses, balancerIps, poolIps }) => {
    if (protocol !== 'udp' || endpoints.length === 0) return [];
    const everywhere = nodePort === 0 ? [] : [{ ip: '', port: nodePort }];
    return [...everywhere, ...[...addresses, ...balancerIps, ...poolIps].map((ip) => ({ ip, port }))];
  });
}

/**
 * Datagrams that arrived before a port was forwarded created conntrack entries without NAT, which last as long as the
 * client keeps sending. Deletes those entries for newly opened ports.
 */
export async function dropUntranslatedFlows(
  commands: HostCommands,
  before: readonly UdpPort[],
  after: readonly UdpPort[],
): Promise<void> {
  const known = new Set(before.map(portKey));
  const opened = new Set(after.map(portKey).filter((place) => !known.has(place)));
  if (opened.size === 0) return;
  const listing = await commands.run('conntrack', ['-L', '-p', 'udp']);
  const isOpened = (ip: string, { toPort }: Flow): boolean => opened.has(portKey({ ip, port: Number(toPort) }));
  const candidates = untranslatedFlows(listing);
  const host = candidates.some((flow) => isOpened('', flow)) ? await hostAddresses(commands) : undefined;
  const stale = candidates.filter((flow) => isOpened(flow.to, flow) || (host?.isOwn(flow.to) && isOpened('', flow)));
  const filters = [...Map.groupBy(stale, ({ to }) => to)].flatMap(([to, flows]) =>
    flows.length > separateDeletionsMax
      ? [['-p', 'udp', '-d', to, '--reply-src', to]]
      : flows.map((flow) => ['-p', 'udp', '-s', flow.from, '-d', to, '--sport', flow.fromPort, '--dport', flow.toPort]),
  );
  await deleteFlows(commands, filters);
}

function portKey({ ip, port }: UdpPort): string {
  return `${ip} ${port}`;
}

/** The flows whose reply source equals their original destination. */
function untranslatedFlows(listing: string): readonly Flow[] {
  const tuple = String.raw`src=(\S+) dst=(\S+) sport=(\d+) dport=(\d+)`;
  return [...listing.matchAll(new RegExp(`${tuple}.*? ${tuple}`, 'g'))].flatMap(
    ([, from = '', to = '', fromPort = '', toPort = '', answerer, , answererPort]) =>
      answerer === to && answererPort === toPort ? [{ from, fromPort, to, toPort }] : [],
  );
}
