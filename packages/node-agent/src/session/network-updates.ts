import { changedEntryKeys, type SectionContent, type SectionEntries } from '@berth/api';
import { type agentV1, networkSection, routeOrder, withListChanges } from '@berth/wire';
import type { NetworkUpdate } from '../network/network-update.ts';

const { dnsKey, routePrefix } = networkSection;

/** Turns each version of the network section into an update that names the Services which have changed. */
export function networkUpdates(): (content: SectionContent) => NetworkUpdate {
  const services = new Map<string, agentV1.ServiceEntry>();
  let routes: agentV1.NodeRoute[] = [];
  let last: SectionEntries<unknown> | undefined;
  return ({ entries, version }) => {
    const keys = changedEntryKeys(last ?? new Map(), entries);
    const changed = keys.filter((key) => !key.startsWith('+'));
    for (const key of changed) {
      if (entries.has(key)) services.set(key, entries.get(key) as agentV1.ServiceEntry);
      else services.delete(key);
    }
    const routeKeys = keys.filter((key) => key.startsWith(routePrefix));
    routes = withListChanges(routeOrder, routes, {
      changed: routeKeys.flatMap((key) => (entries.get(key) as agentV1.NodeRoute | undefined) ?? []),
      removed: routeKeys.filter((key) => !entries.has(key)).map((key) => key.slice(routePrefix.length)),
    });
    const dns = entries.get(dnsKey) as agentV1.DnsSettings | undefined;
    const update = { version, services, changed: last && changed, routes, dns };
    last = entries;
    return update;
  };
}
