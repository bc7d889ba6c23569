import { isDeepStrictEqual } from 'node:util';
import { agentVersion, type Node, supports } from '@berth/api';
import { type agentV1, networkSection, type sectionV1, tableOfEntries, withBalancerIps } from '@berth/wire';
import { entryDifference, type SerializedEntries } from '../sections/entry-difference.ts';
import type { NodeSection } from '../sections/section-feed.ts';
import type {
  AgentPayload,
  Message,
  Outgoing,
  ProtocolContext,
  SessionProtocol,
} from '../sections/session-protocol.ts';
import type { DueSection } from '../sections/session-sections.ts';
import { type DifferenceDetail, tableDifference } from './table-difference.ts';

/** An agent gives up after this many ticks of the gateway, times its heartbeat factor, without a complete message. */
const timeoutTicks = 6;
/** A message ends at this size, so that no tenant's objects can make one too large for the agent. */
const partLength = 1024 * 1024;
const bytesPerEndpoint = 45;

/**
 * Serves agents up to 0.2.0, which get the network table in its own message and everything again in each session. They
 * send no receipts, so their first state holds the window until they confirm the table.
 */
export class EarlierAgentSender implements SessionProtocol {
  readonly #context: ProtocolContext;
  /** Undefined if the agent needs complete tables. */
  readonly #detail: DifferenceDetail | undefined;
  #phase: 'waiting' | 'sending' | 'synced' = 'waiting';
  #bytes = 0;
  /** In a new session, an agent first repeats the confirmation that it has given in the last one. */
  #mayRepeat: boolean;

  constructor(context: ProtocolContext, node: Node | undefined) {
    const { features, wasWelcomed } = context.hello;
    this.#context = context;
    this.#detail = features && (supports(agentVersion(node), 'itemChanges') ? 'items' : 'services');
    this.#mayRepeat = wasWelcomed === true;
  }

  next(take: () => readonly Outgoing[] | undefined): readonly Message[] | undefined {
    const { heartbeatFactor, onSynced, window } = this.#context;
    if (this.#phase === 'waiting' && !window.maySend()) return undefined;
    const messages = take()?.flatMap((item) =>
      item.$case === 'sections' ? item.value.flatMap((due) => messagesOf(due, this.#detail)) : item,
    );
    if (messages === undefined || this.#phase === 'synced') return messages;
    this.#bytes = messages.reduce((sum, message) => sum + estimatedBytes(message), this.#bytes);
    window.hold(this.#bytes, timeoutTicks * heartbeatFactor());
    this.#phase = messages.at(-1)?.$case === 'synced' ? 'synced' : 'sending';
    if (this.#phase === 'synced') onSynced();
    return messages;
  }

  received({ $case, value }: AgentPayload): void {
    const { sections, window } = this.#context;
    if ($case === 'sectionApplied') sections.applied(value);
    if ($case !== 'networkApplied') return;
    sections.applied({ name: networkSection.name, version: value.version });
    if (this.#phase === 'synced' && !this.#mayRepeat) window.hold(0);
    this.#mayRepeat = false;
  }
}

function estimatedBytes({ $case, value }: Message): number {
  if ($case === 'pod') return value.pod.length;
  if ($case === 'config') return value.object.length;
  if ($case === 'section') return value.entries.reduce((sum, { json }) => sum + json.length, 0);
  if ($case !== 'network') return 0;
  const ports = value.services.flatMap((service) => service.ports);
  return bytesPerEndpoint * ports.reduce((sum, { endpoints }) => sum + 1 + endpoints.length, value.routes.length);
}

/** By the current and then the sent section. Sessions that need the same messages get the same objects. */
const knownMessages = new WeakMap<NodeSection, WeakMap<object, Map<unknown, readonly Message[]>>>();

function messagesOf(due: DueSection, detail: DifferenceDetail | undefined): readonly Message[] {
  const { current, feed, sent } = due;
  const bySent = remembered(knownMessages, current, () => new WeakMap());
  const byDetail = remembered(bySent, sent?.entries ?? feed, () => new Map());
  return remembered(byDetail, detail, (): readonly Message[] => {
    if (feed.name === networkSection.name) {
      const value = sent && detail ? tableDifference(tableOf(sent, feed), tableOf(current, feed), detail) : undefined;
      return [{ $case: 'network', value: value ?? tableOf(current, feed) }];
    }
    const updates = sectionUpdates(feed.name, sent?.entries, current);
    const isEmpty = updates.every((each) => !each.complete && each.entries.length + each.removedKeys.length === 0);
    return isEmpty && !feed.directsTraffic ? [] : updates.map((value) => ({ $case: 'section', value }));
  });
}

const knownTables = new WeakMap<object, agentV1.NetworkTable>();
const lastRoutes = new WeakMap<object, agentV1.NodeRoute[]>();
const balancedEntries = new WeakMap<agentV1.ServiceEntry, { routes: unknown; entry: agentV1.ServiceEntry }>();

/** The routes and each Service keep their identity while they are equal. */
function tableOf({ values, version }: NodeSection, feed: object): agentV1.NetworkTable {
  return remembered(knownTables, values, () => {
    const table = tableOfEntries(version, values);
    const routes = knownOr(lastRoutes.get(feed), table.routes);
    lastRoutes.set(feed, routes);
    const services = table.services.map((service) => {
      const known = balancedEntries.get(service);
      const entry = known?.routes === routes ? known.entry : knownOr(known?.entry, withBalancerIps(service, routes));
      if (entry !== service) balancedEntries.set(service, { routes, entry });
      return entry;
    });
    return { ...table, services, routes };
  });
}

function knownOr<Value>(known: Value | undefined, fresh: Value): Value {
  return known !== undefined && isDeepStrictEqual(known, fresh) ? known : fresh;
}

function remembered<Key, Value>(
  known: { get(key: Key): Value | undefined; set(key: Key, value: Value): unknown },
  key: Key,
  make: () => NoInfer<Value>,
): Value {
  const value = known.get(key) ?? make();
  known.set(key, value);
  return value;
}

function sectionUpdates(
  name: string,
  sent: SerializedEntries | undefined,
  { entries: current, version }: NodeSection,
): readonly sectionV1.SectionUpdate[] {
  const parts: sectionV1.SectionEntry[][] = [[]];
  let length = 0;
  const { changed, removedKeys } = entryDifference(sent, current);
  for (const entry of changed) {
    if (length >= partLength) [parts[parts.length], length] = [[], 0];
    parts.at(-1)?.push(entry);
    length += entry.json.length;
  }
  return parts.map((entries, at) => ({
    name,
    version,
    entries,
    complete: sent === undefined && at === 0,
    removedKeys: at === 0 ? [...removedKeys] : [],
    hasMoreParts: at < parts.length - 1,
  }));
}
