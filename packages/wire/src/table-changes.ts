import type { Endpoint, EndpointChanges, NodeRoute, ServiceEntry } from './generated/berth/agent/v1/agent.ts';

/** How the items of a list in the network table are identified and ordered. */
interface ListOrder<Item> {
  key(item: Item): string;
  compare(left: Item, right: Item): number;
}

export interface ListChanges<Item> {
  readonly changed: Item[];
  readonly removed: string[];
}

const compareText = (left: string, right: string): number => (left < right ? -1 : left > right ? 1 : 0);

export const endpointOrder: ListOrder<Endpoint> = {
  key: ({ ip, port }) => `${ip}:${port}`,
  compare: (left, right) => compareText(left.ip, right.ip) || left.port - right.port,
};

export const routeOrder: ListOrder<NodeRoute> = {
  key: ({ nodeName }) => nodeName,
  compare: (left, right) => compareText(left.nodeName, right.nodeName),
};

/** How differences name a Service. */
export function entryKey({ name, namespace }: ServiceEntry): string {
  return `${namespace}/${name}`;
}

export function withListChanges<Item>(
  order: ListOrder<Item>,
  before: Item[],
  { changed, removed }: ListChanges<Item>,
): Item[] {
  if (changed.length === 0 && removed.length === 0) return before;
  const items = new Map([...before, ...changed].map((item) => [order.key(item), item]));
  for (const key of removed) items.delete(key);
  return [...items.values()].sort(order.compare);
}

export function withEndpointChanges(before: ServiceEntry, changes: EndpointChanges): ServiceEntry {
  const ports = before.ports.map((port, at) =>
    at === changes.portIndex ? { ...port, endpoints: withListChanges(endpointOrder, port.endpoints, changes) } : port,
  );
  return { ...before, ports };
}
