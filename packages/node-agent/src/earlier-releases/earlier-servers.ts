import { isDeepStrictEqual } from 'node:util';
import type { SectionContent } from '@berth/api';
import {
  type agentV1,
  entryKey,
  networkEntries,
  networkSection,
  routeOrder,
  type sectionV1,
  withEndpointChanges,
  withListChanges,
} from '@berth/wire';
import { perEntry } from '../network/per-entry.ts';

const keyOf = perEntry(entryKey);

/** Turns the tables and updates of a server up to 0.2.0 into sections. */
export class EarlierServerState {
  readonly #onSection: (name: string, content: SectionContent) => void;
  readonly #entries = new Map<string, ReadonlyMap<string, unknown>>();
  #table: agentV1.NetworkTable | undefined;

  constructor(onSection: (name: string, content: SectionContent) => void) {
    this.#onSection = onSection;
  }

  takeTable(received: agentV1.NetworkTable): void {
    this.#table = completeTable(this.#table, received);
    this.#onSection(networkSection.name, { version: received.version, entries: networkEntries(this.#table) });
  }

  takeSection({ complete, entries: changed, hasMoreParts, name, removedKeys, version }: sectionV1.SectionUpdate): void {
    const entries = new Map(complete ? [] : this.#entries.get(name));
    for (const key of removedKeys) entries.delete(key);
    for (const { json, key } of changed) entries.set(key, JSON.parse(json));
    this.#entries.set(name, entries);
    if (hasMoreParts !== true) this.#onSection(name, { version, entries });
  }
}

/** A server up to 0.2.0 needs a message for each confirmation. */
export function earlierConfirmation(value: sectionV1.SectionApplied): NonNullable<agentV1.AgentMessage['message']> {
  if (value.name !== networkSection.name) return { $case: 'sectionApplied', value };
  return { $case: 'networkApplied', value: { version: value.version } };
}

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
