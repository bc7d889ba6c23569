import { agentV1 } from '@berth/wire';
import type { Timers } from '@berth/world';
import type { CheckpointStore } from './checkpoint.ts';

/** After this time, the servers' table applies as it is. */
const graceMs = 5000;

export interface ReturnGraceOptions {
  readonly nodeName: string;
  readonly timers: Timers;
  readonly onTable: (table: agentV1.NetworkTable) => void;
}

/**
 * The first tables of a session may still treat this node as lost, although its kernel has served clients all along.
 * A Service that they would close on this node keeps its earlier entry until the servers have noticed the return.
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
      const [saved] = await checkpoint.load('network');
      this.#passed ??= saved && agentV1.NetworkTable.decode(saved.bytes);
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
    return before !== undefined && closes(before, service, node) ? before : service;
  });
  return services.every((service, at) => service === table.services[at]) ? table : { ...table, services };
}

/** Whether a port loses the node's load balancer address or, with a traffic policy `Local`, its last ready endpoint. */
function closes(
  before: agentV1.ServiceEntry,
  after: agentV1.ServiceEntry,
  { nodeName, nodeIp }: agentV1.NodeRoute,
): boolean {
  // A new restriction must apply at once.
  if (after.clusterIp === '' || String(before.sourceRanges) !== String(after.sourceRanges)) return false;
  const isLocal = after.externalTrafficPolicy === 'Local' || after.internalTrafficPolicy === 'Local';
  const has = ({ endpoints }: agentV1.ServicePort, state: 'ready' | 'terminating'): boolean =>
    isLocal && endpoints.some((endpoint) => endpoint.nodeName === nodeName && endpoint[state]);
  return after.ports.some((port, at) => {
    const was = before.ports[at];
    if (was?.port !== port.port || has(port, 'terminating')) return false;
    const losesAddress = was.balancerIps.includes(nodeIp) && !port.balancerIps.includes(nodeIp);
    return losesAddress || (has(was, 'ready') && !has(port, 'ready'));
  });
}
