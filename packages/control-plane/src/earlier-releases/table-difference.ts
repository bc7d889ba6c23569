import { type agentV1, endpointChanges, entryKey, listChanges, routeOrder } from '@berth/wire';

/** What a difference replaces: whole Services and all routes, or single endpoints and routes. */
export type DifferenceDetail = 'services' | 'items';

/** The message that turns one table into another. An unchanged entry must be the same object in both. */
export function tableDifference(
  before: agentV1.NetworkTable,
  after: agentV1.NetworkTable,
  detail: DifferenceDetail,
): agentV1.NetworkTable {
  const [old, kept] = [new Set(before.services), new Set(after.services)];
  const replaced = new Map([...old.difference(kept)].map((entry) => [entryKey(entry), entry]));
  const services: agentV1.ServiceEntry[] = [];
  const endpoints: agentV1.EndpointChanges[] = [];
  for (const entry of after.services.filter((each) => !old.has(each))) {
    const known = replaced.get(entryKey(entry));
    replaced.delete(entryKey(entry));
    const changes = known !== undefined && detail === 'items' ? endpointChanges(known, entry) : undefined;
    if (changes === undefined) services.push(entry);
    else endpoints.push(...changes);
  }
  const routes = detail === 'items' ? listChanges(routeOrder, before.routes, after.routes) : undefined;
  const keepsRoutes = before.routes === after.routes || routes !== undefined;
  const items = { routes: routes?.changed ?? [], removedRoutes: routes?.removed ?? [], endpoints };
  return {
    ...after,
    services,
    routes: keepsRoutes ? [] : after.routes,
    difference: { removedServices: [...replaced.keys()], keepsRoutes, ...(detail === 'items' && { items }) },
  };
}
