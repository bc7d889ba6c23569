import type { ProxyEndpoint, ProxyEndpoints } from '@berth/api/ingress';
import type { ChosenEndpoints, ProxyEntries } from '@berth/proxy';
import {
  changesChoice,
  chooseEndpoints,
  type EndpointOffer,
  type Reach,
  reachableOrAll,
} from '../network/endpoint-choice.ts';
import { perEntry } from '../network/per-entry.ts';

type ProxyOffer = EndpointOffer<ProxyEndpoint & { readonly ip: string }>;

/** An entry in the form that `chooseEndpoints` takes. */
const proxyOffer = perEntry(
  ({ endpoints, publishNotReadyAddresses }: ProxyEndpoints): ProxyOffer => ({
    endpoints: endpoints.map((endpoint) => ({ ...endpoint, ip: endpoint.address })),
    publishNotReadyAddresses,
  }),
);

export function proxyChoice(entry: ProxyEndpoints, reach: Reach): ChosenEndpoints {
  const choice = chooseEndpoints(proxyOffer(entry), reach);
  if (!Array.isArray(entry.previews)) return choice;
  return { ...choice, previews: reachableOrAll(proxyOffer({ ...entry, endpoints: entry.previews }), reach) };
}

/** A malformed entry is left out here, and reported with the plan's faults. */
export function changesProxyChoice(entries: ProxyEntries, before: Reach, after: Reach): boolean {
  return Object.values(entries).some(
    (entry) =>
      entry.kind === 'endpoints' && Array.isArray(entry.endpoints) && changesChoice(proxyOffer(entry), before, after),
  );
}
