import { isDeepStrictEqual } from 'node:util';
import type { agentV1 } from '@berth/wire';
import { changesChoice, type Reach } from './endpoint-choice.ts';
import { perEntry } from './per-entry.ts';
import { offersOf } from './service-targets.ts';

const summaryOf = perEntry(({ ports }: agentV1.ServiceEntry) => {
  const endpoints = ports.flatMap((port) => port.endpoints);
  return {
    ips: new Set(endpoints.map(({ ip }) => ip)),
    nodes: new Set(endpoints.map(({ nodeName }) => nodeName)),
    hasHints: endpoints.some(({ forNodes, forZones }) => forNodes.length + forZones.length > 0),
  };
});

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

export function hasEndpointAt(service: agentV1.ServiceEntry, ips: ReadonlySet<string>): boolean {
  return ips.size > 0 && !summaryOf(service).ips.isDisjointFrom(ips);
}

/** False only if every choice among the Service's endpoints is certainly the same with both snapshots. */
export function concernsService(service: agentV1.ServiceEntry, before: Reach, after: Reach): boolean {
  const { concernsHints, ips, nodes } = changeFrom(before)(after);
  const own = summaryOf(service);
  return (concernsHints && own.hasHints) || hasEndpointAt(service, ips) || !own.nodes.isDisjointFrom(nodes);
}

/** Like `changesChoice`, for all ports of a Service. */
export function changesService(service: agentV1.ServiceEntry, before: Reach, after: Reach): boolean {
  return (
    concernsService(service, before, after) && offersOf(service).some((offer) => changesChoice(offer, before, after))
  );
}
