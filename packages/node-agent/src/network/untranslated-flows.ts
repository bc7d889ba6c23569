import type { agentV1 } from '@berth/wire';
import type { HostCommands } from '../host/host-commands.ts';
import { deleteFlows } from './connection-tracking.ts';
import { hostAddresses } from './host-addresses.ts';
import { type LocalNode, serviceTargets } from './service-targets.ts';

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
export function servedUdpPorts(
  services: readonly agentV1.ServiceEntry[],
  localNodes: readonly LocalNode[],
  poolAddresses?: ReadonlySet<string>,
): readonly UdpPort[] {
  return serviceTargets(services, localNodes, poolAddresses).flatMap(
    ({ protocol, port, nodePort, endpoints, addresses, balancerIps, poolIps }) => {
      if (protocol !== 'udp' || endpoints.length === 0) return [];
      const everywhere = nodePort === 0 ? [] : [{ ip: '', port: nodePort }];
      return [...everywhere, ...[...addresses, ...balancerIps, ...poolIps].map((ip) => ({ ip, port }))];
    },
  );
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
  const candidates = untranslatedFlows(listing);
  if (candidates.length === 0) return;
  const { isOwn } = await hostAddresses(commands);
  for (const { from, fromPort, to, toPort } of candidates) {
    const port = Number(toPort);
    if (!opened.has(portKey({ ip: to, port })) && !(isOwn(to) && opened.has(portKey({ ip: '', port })))) continue;
    const flow = ['-s', from, '-d', to, '--sport', fromPort, '--dport', toPort];
    await deleteFlows(commands, ['-p', 'udp', ...flow]);
  }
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
