import type { ProxyEndpoint, ProxyEndpoints } from '@berth/api';
import { type ChosenEndpoints, type ProxyEntries, serviceKey } from '@berth/proxy';
import { chooseEndpoints, type EndpointOffer, type Reach, reachableOrAll } from '../network/endpoint-choice.ts';

export type ProxyOffer = EndpointOffer<ProxyEndpoint & { readonly ip: string }>;

/** An entry in the form that `chooseEndpoints` takes. */
function proxyOffer({ endpoints, publishNotReadyAddresses }: ProxyEndpoints): ProxyOffer {
  return { endpoints: endpoints.map((endpoint) => ({ ...endpoint, ip: endpoint.address })), publishNotReadyAddresses };
}

export function proxyChoice(entry: ProxyEndpoints, reach: Reach): ChosenEndpoints {
  const choice = chooseEndpoints(proxyOffer(entry), reach);
  if (!Array.isArray(entry.previews)) return choice;
  return { ...choice, previews: reachableOrAll(proxyOffer({ ...entry, endpoints: entry.previews }), reach) };
}

/** By `serviceKey`. A malformed entry is left out here, and reported with the plan's faults. */
export function proxyOffers(entries: ProxyEntries): ReadonlyMap<string, ProxyOffer> {
  return new Map(
    Object.values(entries).flatMap((entry) =>
      entry.kind === 'endpoints' && Array.isArray(entry.endpoints) && entry.service !== undefined
        ? [[serviceKey(entry.service), proxyOffer(entry)]]
        : [],
    ),
  );
}
