import { isDeepStrictEqual } from 'node:util';
import type { agentV1 } from '@berth/wire';
import type { Reach } from './endpoint-choice.ts';
import type { CheckedTable } from './network-table-check.ts';
import { perEntry } from './per-entry.ts';

/** Both snapshots are weak keys. As an input, each one would keep the next one alive. */
const changeFrom = perEntry((before: Reach) =>
  perEntry((after: Reach) => {
    const pods = [...before.unreadyPods.keys(), ...after.unreadyPods.keys()];
    const place = ({ unreachableNodes, unreachableZones, unreadyPods, ...rest }: Reach) => rest;
    return {
      ips: new Set(pods.filter((ip) => before.unreadyPods.get(ip) !== after.unreadyPods.get(ip))),
      nodes: before.unreachableNodes.symmetricDifference(after.unreachableNodes),
      concernsHints: !isDeepStrictEqual(place(before), place(after)),
    };
  }),
);

/** False only if every choice among the Service's endpoints is certainly the same with both snapshots. */
export function concernsService({ ports }: agentV1.ServiceEntry, before: Reach, after: Reach): boolean {
  const { concernsHints, ips, nodes } = changeFrom(before)(after);
  const isConcerned = ({ forNodes, forZones, ip, nodeName }: agentV1.Endpoint): boolean =>
    ips.has(ip) || nodes.has(nodeName) || (concernsHints && forNodes.length + forZones.length > 0);
  return ports.some(({ endpoints }) => endpoints.some(isConcerned));
}

/** The readiness of local pods changes often, and needs no search. */
export function concernedServices(table: CheckedTable, before: Reach, after: Reach): readonly agentV1.ServiceEntry[] {
  const { concernsHints, ips, nodes } = changeFrom(before)(after);
  if (!concernsHints && nodes.size === 0) return [...ips].flatMap((ip) => table.withEndpointAt(ip));
  return [...table.services.values()].filter((service) => concernsService(service, before, after));
}
