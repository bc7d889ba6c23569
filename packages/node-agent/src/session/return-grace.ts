import type { agentV1 } from '@berth/wire';
import type { Timers } from '@berth/world';
import { type CheckpointStore, loadEntries } from './checkpoint.ts';
import { savedTable } from './table-checkpoint.ts';

/** After this time, the servers' table applies as it is. */
const graceMs = 5000;

export interface ReturnGraceOptions {
  readonly nodeName: string;
  readonly timers: Timers;
  readonly onTable: (table: agentV1.NetworkTable) => void;
}

/**
 * The first tables of a session may still treat this node as lost, although its kernel has served clients all along.
 * A Service that they would close here keeps this node's addresses and endpoints until the servers notice the return.
 * All other changes apply, because the node confirms these tables.
 */
export class ReturnGrace implements Disposable {
  readonly #options: ReturnGraceOptions;
  #passed: agentV1.NetworkTable | undefined;
  /** The newest table, if it was not passed on as it is. */
  #deferred: agentV1.NetworkTable | undefined;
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
      const saved = entries.find(({ kind }) => kind === 'network');
      this.#passed ??= saved && savedTable(saved.bytes, entries);
    } catch {
      // Without it, the first table applies as it is.
    }
  }

  sessionOpened(): void {
    this.#isNewSession = true;
  }

  take(table: agentV1.NetworkTable): void {
    if (this.#isNewSession)
      this.#grace ??= this.#options.timers.after(graceMs, () => {
        this.#grace = undefined;
        if (this.#deferred !== undefined) this.#pass(this.#deferred);
      });
    this.#isNewSession = false;
    this.#pass(table);
  }

  #pass(table: agentV1.NetworkTable): void {
    const { nodeName, onTable } = this.#options;
    const node = this.#grace && table.routes.find((route) => route.nodeName === nodeName);
    this.#passed = node && this.#passed ? withOpenServices(table, this.#passed, node) : table;
    this.#deferred = this.#passed === table ? undefined : table;
    onTable(this.#passed);
  }
}

/** Returns the table itself if it closes nothing. */
function withOpenServices(
  table: agentV1.NetworkTable,
  earlier: agentV1.NetworkTable,
  node: agentV1.NodeRoute,
): agentV1.NetworkTable {
  const keyOf = ({ namespace, name, clusterIp }: agentV1.ServiceEntry): string => `${namespace}/${name} ${clusterIp}`;
  const known = new Map(earlier.services.map((service) => [keyOf(service), service]));
  const services = table.services.map((service) => {
    const before = known.get(keyOf(service));
    if (before === service) return service;
    // A new restriction must apply at once.
    if (!before || service.clusterIp === '' || String(before.sourceRanges) !== String(service.sourceRanges))
      return service;
    const ports = service.ports.map((port) => {
      const was = before.ports.find((each) => each.port === port.port && each.protocol === port.protocol);
      return was === undefined ? port : keptOpen(service, was, port, node);
    });
    return ports.every((port, at) => port === service.ports[at]) ? service : { ...service, ports };
  });
  return services.every((service, at) => service === table.services[at]) ? table : { ...table, services };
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
