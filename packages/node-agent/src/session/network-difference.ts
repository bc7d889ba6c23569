import { type agentV1, entryKey, routeOrder, withEndpointChanges, withListChanges } from '@berth/wire';

/** The complete table that a message describes. `before` is the previous table of the same session. */
export function completeTable(
  before: agentV1.NetworkTable | undefined,
  { difference, ...received }: agentV1.NetworkTable,
): agentV1.NetworkTable {
  if (difference === undefined) return received;
  if (before === undefined) throw new Error('the server sent a difference before a complete network table');
  const services = new Map([...before.services, ...received.services].map((entry) => [entryKey(entry), entry]));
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
