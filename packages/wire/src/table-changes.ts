import { isDeepStrictEqual } from 'node:util';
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

/** Undefined if `withListChanges` could not reproduce `after`, because a list has an item twice or is not in order. */
export function listChanges<Item>(
  order: ListOrder<Item>,
  before: readonly Item[],
  after: readonly Item[],
): ListChanges<Item> | undefined {
  if (before === after) return { changed: [], removed: [] };
  const known = new Map(before.map((item) => [order.key(item), item]));
  const isOrdered = after.every((item, at) => at === 0 || order.compare(after[at - 1] as Item, item) < 0);
  if (!isOrdered || known.size < before.length) return undefined;
  const changed = after.filter((item) => !isDeepStrictEqual(known.get(order.key(item)), item));
  for (const item of after) known.delete(order.key(item));
  return { changed, removed: [...known.keys()] };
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

/** Undefined if more than the endpoints has changed, so that the whole entry must be sent. */
export function endpointChanges(before: ServiceEntry, after: ServiceEntry): EndpointChanges[] | undefined {
  const withoutEndpoints = ({ ports, ...rest }: ServiceEntry) => [
    rest,
    ports.map((port) => ({ ...port, endpoints: 0 })),
  ];
  if (!isDeepStrictEqual(withoutEndpoints(before), withoutEndpoints(after))) return undefined;
  const all: EndpointChanges[] = [];
  for (const [portIndex, { endpoints }] of after.ports.entries()) {
    const changes = listChanges(endpointOrder, before.ports[portIndex]?.endpoints ?? [], endpoints);
    if (changes === undefined) return undefined;
    if (changes.changed.length + changes.removed.length > 0)
      all.push({ service: entryKey(after), portIndex, ...changes });
  }
  return all;
}

export function withEndpointChanges(before: ServiceEntry, changes: EndpointChanges): ServiceEntry {
  const ports = before.ports.map((port, at) =>
    at === changes.portIndex ? { ...port, endpoints: withListChanges(endpointOrder, port.endpoints, changes) } : port,
  );
  return { ...before, ports };
}
