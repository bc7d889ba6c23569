import type { agentV1 } from '@berth/wire';

/** The complete table that a message describes. `before` is the previous table of the same session. */
export function completeTable(
  before: agentV1.NetworkTable | undefined,
  { difference, ...received }: agentV1.NetworkTable,
): agentV1.NetworkTable {
  if (difference === undefined) return received;
  if (before === undefined) throw new Error('the server sent a difference before a complete network table');
  const services = new Map([...before.services, ...received.services].map((entry) => [keyOf(entry), entry]));
  for (const key of difference.removedServices) services.delete(key);
  return {
    ...received,
    services: [...services].sort(([left], [right]) => (left < right ? -1 : 1)).map(([, entry]) => entry),
    routes: difference.keepsRoutes ? before.routes : received.routes,
  };
}

function keyOf({ name, namespace }: agentV1.ServiceEntry): string {
  return `${namespace}/${name}`;
}
