import { isDeepStrictEqual } from 'node:util';
import { type agentV1, entryKey, routeOrder, withEndpointChanges, withListChanges } from '@berth/wire';
import { perEntry } from '../network/per-entry.ts';

const keyOf = perEntry(entryKey);

/** The complete table that a message describes. `before` is the previous table, whose unchanged entries it shares. */
export function completeTable(
  before: agentV1.NetworkTable | undefined,
  { difference, ...received }: agentV1.NetworkTable,
): agentV1.NetworkTable {
  const services = new Map<string, agentV1.ServiceEntry>();
  for (const entry of before?.services ?? []) services.set(keyOf(entry), entry);
  if (difference === undefined) {
    // A new session repeats mostly what the last one has sent, and a comparison is cheaper than the work for an entry.
    const knownOr = (entry: agentV1.ServiceEntry): agentV1.ServiceEntry => {
      const known = services.get(entryKey(entry));
      return known !== undefined && isDeepStrictEqual(known, entry) ? known : entry;
    };
    return { ...received, services: received.services.map(knownOr) };
  }
  if (before === undefined) throw new Error('the server sent a difference before a complete network table');
  for (const entry of received.services) services.set(keyOf(entry), entry);
  for (const key of difference.removedServices) services.delete(key);
  const { endpoints = [], routes: changed = [], removedRoutes: removed = [] } = difference.items ?? {};
  for (const changes of endpoints) {
    const entry = services.get(changes.service);
    if (entry === undefined) throw new Error(`the server sent endpoints for the unknown Service ${changes.service}`);
    services.set(changes.service, withEndpointChanges(entry, changes));
  }
  return {
    ...received,
    services: [...services].sort(([left], [right]) => (left < right ? -1 : 1)).map(([, entry]) => entry),
    routes: difference.keepsRoutes ? withListChanges(routeOrder, before.routes, { changed, removed }) : received.routes,
  };
}
