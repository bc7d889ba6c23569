import { type agentV1, entryKey } from '@berth/wire';

/** The current network table, and which Services differ from the previous update. */
export interface NetworkUpdate {
  /** A revision of the store, so that the agents of one machine can compare their tables. */
  readonly version: number;
  /** By `entryKey`. Entries are immutable, but the sender may modify the map just before its next update. */
  readonly services: ReadonlyMap<string, agentV1.ServiceEntry>;
  /** The keys that were added, changed or removed. It is read more than once. Without it, any may have changed. */
  readonly changed?: Iterable<string> | undefined;
  /** Ordered by node name. The array and each route keep their identity until they change. */
  readonly routes: readonly agentV1.NodeRoute[];
  readonly dns?: agentV1.DnsSettings | undefined;
}

export function wholeUpdate({ version, services, routes, dns }: agentV1.NetworkTable): NetworkUpdate {
  return { version, services: new Map(services.map((entry) => [entryKey(entry), entry])), routes, dns };
}

export function wholeTable({ version, services, routes, dns }: NetworkUpdate): agentV1.NetworkTable {
  const sorted = [...services].sort(([left], [right]) => (left < right ? -1 : 1));
  return { version, services: sorted.map(([, entry]) => entry), routes: [...routes], ...(dns && { dns }) };
}

/** The keys to visit, for a receiver that has state for the keys of `known`. */
export function changedKeys(
  { changed, services }: Pick<NetworkUpdate, 'changed' | 'services'>,
  known: { keys(): Iterable<string> },
): Iterable<string> {
  return changed ?? new Set([...known.keys(), ...services.keys()]);
}

/** The new entries by key. Undefined stands for a removed Service. */
export type ServiceChanges = ReadonlyMap<string, agentV1.ServiceEntry | undefined>;

/** Deletes the key if the value is undefined. */
export function putEntry<Value>(map: Map<string, Value>, key: string, value: Value | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}
