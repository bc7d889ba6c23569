import { type agentV1, networkSection, tableOfEntries, withBalancerIps } from '@berth/wire';
import type { Timers } from '@berth/world';
import { changedKeys, type NetworkUpdate, putEntry, wholeUpdate } from '../network/network-update.ts';
import { type CheckpointStore, loadEntries } from './checkpoint.ts';
import { savedSection } from './section-checkpoint.ts';

/** After this time, the servers' table applies as it is. */
const graceMs = 5000;

export interface ReturnGraceOptions {
  readonly nodeName: string;
  readonly timers: Timers;
  readonly onTable: (table: NetworkUpdate) => void;
}

/**
 * The first tables of a session may still treat this node as lost, although its kernel has served clients all along.
 * A Service that they would close here keeps this node's addresses and endpoints until the servers notice the return.
 * All other changes apply, because the node confirms these tables.
 */
export class ReturnGrace implements Disposable {
  readonly #options: ReturnGraceOptions;
  #passed: Map<string, agentV1.ServiceEntry> | undefined;
  #newest: NetworkUpdate | undefined;
  /** The Services that were not passed on as they are. */
  readonly #deferred = new Set<string>();
  #isNewSession = false;
  #grace: Disposable | undefined;

  constructor(options: ReturnGraceOptions) {
    this.#options = options;
  }

  [Symbol.dispose](): void {
    this.#grace?.[Symbol.dispose]();
  }

  /** Reads the table that an earlier agent has left in the kernel. Never rejects. */
  async restore(checkpoint: Pick<CheckpointStore, 'load'>): Promise<void> {
    try {
      const entries = await loadEntries(checkpoint, ['network', 'differences']);
      const saved = savedSection(networkSection.name, entries);
      this.#passed ??= saved && new Map(wholeUpdate(tableOfEntries(saved.version, saved.entries)).services);
    } catch {
      // Without it, the first table applies as it is.
    }
  }

  sessionOpened(): void {
    this.#isNewSession = true;
  }

  take(table: NetworkUpdate): void {
    if (this.#isNewSession)
      this.#grace ??= this.#options.timers.after(graceMs, () => {
        this.#grace = undefined;
        if (this.#newest && this.#deferred.size > 0) this.#pass({ ...this.#newest, changed: [...this.#deferred] });
      });
    this.#isNewSession = false;
    this.#pass(this.#newest === undefined ? { ...table, changed: undefined } : table);
  }

  #pass(table: NetworkUpdate): void {
    const { nodeName, onTable } = this.#options;
    const node = this.#grace && table.routes.find((route) => route.nodeName === nodeName);
    this.#newest = table;
    this.#passed ??= new Map();
    for (const key of changedKeys(table, this.#passed)) {
      const [before, entry] = [this.#passed.get(key), table.services.get(key)];
      const passed = node && before && entry ? withOpenPorts(entry, before, node, table.routes) : entry;
      putEntry(this.#passed, key, passed);
      if (passed === entry) this.#deferred.delete(key);
      else this.#deferred.add(key);
    }
    onTable({ ...table, services: this.#passed });
  }
}

/** Returns the entry itself if it closes nothing. */
function withOpenPorts(
  service: agentV1.ServiceEntry,
  before: agentV1.ServiceEntry,
  node: agentV1.NodeRoute,
  routes: readonly agentV1.NodeRoute[],
): agentV1.ServiceEntry {
  if (before === service || service.clusterIp === '' || before.clusterIp !== service.clusterIp) return service;
  // A new restriction must apply at once.
  if (String(before.sourceRanges) !== String(service.sourceRanges)) return service;
  const earlier = Map.groupBy(withBalancerIps(before, [node], routes).ports, ({ port }) => port);
  const here = withBalancerIps(service, [node], routes).ports;
  const ports = here.map((port) => {
    const was = earlier.get(port.port)?.find((each) => each.protocol === port.protocol);
    return was === undefined ? port : keptOpen(service, was, port, node);
  });
  if (ports.every((port, at) => port === here[at])) return service;
  // `onNodes` stays for the other nodes of this machine.
  return { ...service, ports: ports.map((port, at) => ({ ...service.ports[at], ...port })) };
}

/** Returns the port itself unless it loses the node's address or, with a traffic policy `Local`, its last ready endpoint. */
function keptOpen(
  { externalTrafficPolicy, internalTrafficPolicy }: agentV1.ServiceEntry,
  was: agentV1.ServicePort,
  port: agentV1.ServicePort,
  { nodeName, nodeIp, publicIp }: agentV1.NodeRoute,
): agentV1.ServicePort {
  const isLocal = externalTrafficPolicy === 'Local' || internalTrafficPolicy === 'Local';
  const own = ({ endpoints }: agentV1.ServicePort) => endpoints.filter((endpoint) => endpoint.nodeName === nodeName);
  const isTerminating = own(port).some(({ terminating }) => terminating);
  if (isLocal && isTerminating) return port;
  const addresses = port.balancerIps.includes(nodeIp)
    ? []
    : was.balancerIps.filter((ip) => ip === nodeIp || ip === publicIp);
  const isServed = (isLocal ? own(port) : port.endpoints).some(({ ready }) => ready);
  const needsOwn = !isServed && !isTerminating && (isLocal || addresses.length > 0);
  const kept = needsOwn ? own(was).filter(({ ready }) => ready) : [];
  if (addresses.length + kept.length === 0) return port;
  return {
    ...port,
    balancerIps: [...new Set([...port.balancerIps, ...addresses])],
    endpoints: [...port.endpoints.filter(({ ip }) => !kept.some((each) => each.ip === ip)), ...kept],
  };
}
