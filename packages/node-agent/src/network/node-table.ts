import { isDeepStrictEqual } from 'node:util';
import { RetryLoop, type WorkOptions } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import type { NodeScope } from '../pod-model/container-identity.ts';
import type { ObservedContainer } from '../pod-model/observed-container.ts';
import { dropFlows, dropPersistentFlows, runCleanup } from './connection-tracking.ts';
import type { DestinationScope } from './destination-rules.ts';
import { parseHostPorts } from './host-ports.ts';
import { bridgeName, nodeTableName } from './interface-names.ts';
import type { KernelTables, NftTool } from './nft-tool.ts';
import { nodeRuleset, type OpenedPort } from './node-ruleset.ts';
import { type Ruleset, rulesetChange, rulesetReplacement } from './ruleset.ts';
import type { StaticRoute } from './stack-addresses.ts';
import { dropUntranslatedFlows, type UdpPort } from './untranslated-flows.ts';

export interface NodeTableOptions extends WorkOptions {
  readonly commands: HostCommands;
  readonly nft: NftTool;
  readonly scope: NodeScope;
  /** Addresses at which host ports are open; empty = all of the machine. */
  readonly nodeIps: () => readonly string[];
  readonly sandboxes: () => Iterable<ObservedContainer>;
  readonly staticRoutes: () => readonly StaticRoute[];
}

/** Maintains this node's nftables table, which is derived from the running sandboxes and their stacks. */
export class NodeTable implements Disposable {
  readonly #options: NodeTableOptions;
  readonly #name: string;
  #applied:
    | {
        readonly ruleset: Ruleset;
        readonly ports: readonly OpenedPort[];
        readonly staticRoutes: readonly StaticRoute[];
      }
    | undefined;
  /** Set after nft failed, which leaves the kernel's state unknown. */
  #isInDoubt = false;
  /** The ports at the last conntrack cleanup. */
  #cleaned: readonly OpenedPort[] = [];
  #cleanedRoutes: readonly StaticRoute[] = [];
  readonly #cleanup: RetryLoop;
  #destinations: DestinationScope | undefined;
  #working: Promise<void> = Promise.resolve();

  constructor(options: NodeTableOptions) {
    this.#options = options;
    this.#name = nodeTableName(options.scope);
    this.#cleanup = new RetryLoop('flows', () => this.#cleanUpFlows(), { ...options, subject: 'host ports' });
  }

  [Symbol.dispose](): void {
    this.#cleanup[Symbol.dispose]();
  }

  /** Resolves when the table matches the current sandboxes. Rejects if nft fails. */
  apply(): Promise<void> {
    const next = this.#working.catch(() => undefined).then(() => this.#sync());
    this.#working = next;
    return next;
  }

  /** Replaces the whole table. */
  renew(destinations: DestinationScope | undefined = this.#destinations): Promise<void> {
    this.#destinations = destinations;
    this.#applied = undefined;
    return this.apply();
  }

  /**
   * Restores the table if another program flushed it, and applies missed changes. `tables` lists the kernel's tables.
   */
  async verify(tables: KernelTables): Promise<void> {
    if (!tables.has(this.#name)) await this.renew();
    else if (this.isStale) await this.apply();
  }

  /** True when some pod's port would have to be opened or closed, or a static address would lead elsewhere. */
  get isStale(): boolean {
    return (
      this.#isInDoubt ||
      JSON.stringify(this.#applied?.ports ?? []) !== JSON.stringify(this.#ports()) ||
      !isDeepStrictEqual(this.#applied?.staticRoutes ?? [], this.#options.staticRoutes())
    );
  }

  async #sync(): Promise<void> {
    const { nft, nodeIps, scope } = this.#options;
    const [ports, staticRoutes] = [this.#ports(), this.#options.staticRoutes()];
    const ruleset = nodeRuleset({
      bridge: bridgeName(scope),
      openedPorts: ports,
      staticRoutes,
      nodeIps: nodeIps(),
      destinations: this.#destinations,
    });
    const before = this.#applied;
    const change =
      before === undefined || this.#isInDoubt
        ? rulesetReplacement(this.#name, ruleset)
        : rulesetChange(this.#name, before.ruleset, ruleset);
    await nft.apply(change).catch((error: unknown) => {
      this.#isInDoubt = true;
      throw error;
    });
    this.#isInDoubt = false;
    this.#applied = { ruleset, ports, staticRoutes };
    if (before === undefined) [this.#cleaned, this.#cleanedRoutes] = [[], []];
    await runCleanup(this.#cleanup);
  }

  async #cleanUpFlows(): Promise<void> {
    if (this.#applied === undefined) return;
    const { commands } = this.#options;
    const { ports, staticRoutes } = this.#applied;
    await dropUntranslatedFlows(commands, udpPorts(this.#cleaned), udpPorts(ports));
    const open = new Set(ports.map((port) => JSON.stringify(port)));
    const closed = this.#cleaned.filter((port) => port.protocol === 'udp' && !open.has(JSON.stringify(port)));
    await dropFlows(
      commands,
      closed.map(({ podIp, containerPort }) => ({ protocol: 'udp', ip: podIp, port: containerPort })),
    );
    this.#cleaned = ports;
    await dropStaticFlows(commands, this.#cleanedRoutes, staticRoutes);
    this.#cleanedRoutes = staticRoutes;
  }

  #ports(): readonly OpenedPort[] {
    return [...this.#options.sandboxes()].flatMap(({ identity, state }) =>
      identity.role === 'sandbox' && state.kind === 'running' && identity.podIp !== ''
        ? parseHostPorts(identity.hostPorts).map((port) => ({ ...port, podIp: identity.podIp }))
        : [],
    );
  }
}

/** Deletes the flows to a static address that the rules would no longer send to their receiver. */
async function dropStaticFlows(
  commands: HostCommands,
  before: readonly StaticRoute[],
  after: readonly StaticRoute[],
): Promise<void> {
  if (isDeepStrictEqual(before, after)) return;
  await dropPersistentFlows(commands, ({ source, destination, receiver }) => {
    const applies = ({ address, clients }: StaticRoute): boolean => address === destination && clients.includes(source);
    const route = after.find(applies);
    return route === undefined ? before.some(applies) : !route.receivers.includes(receiver);
  });
}

function udpPorts(ports: readonly OpenedPort[]): readonly UdpPort[] {
  return ports
    .filter(({ protocol }) => protocol === 'udp')
    .map(({ hostIp, hostPort }) => ({ ip: hostIp, port: hostPort }));
}
