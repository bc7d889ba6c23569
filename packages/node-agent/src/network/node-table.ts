import { RetryLoop, type WorkOptions } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import type { NodeScope } from '../pod-model/container-identity.ts';
import type { ObservedContainer } from '../pod-model/observed-container.ts';
import { dropFlows, runCleanup } from './connection-tracking.ts';
import type { DestinationScope } from './destination-rules.ts';
import { parseHostPorts } from './host-ports.ts';
import { bridgeName, nodeTableName } from './interface-names.ts';
import type { KernelTables, NftTool } from './nft-tool.ts';
import { nodeRuleset, type OpenedPort } from './node-ruleset.ts';
import { type Ruleset, rulesetChange, rulesetReplacement } from './ruleset.ts';
import { dropUntranslatedFlows, type UdpPort } from './untranslated-flows.ts';

export interface NodeTableOptions extends WorkOptions {
  readonly commands: HostCommands;
  readonly nft: NftTool;
  readonly scope: NodeScope;
  /** Addresses at which host ports are open; empty = all of the machine. */
  readonly nodeIps: () => readonly string[];
  readonly sandboxes: () => Iterable<ObservedContainer>;
}

/** Maintains this node's nftables table, which is derived from the labels of the running sandboxes. */
export class NodeTable implements Disposable {
  readonly #options: NodeTableOptions;
  readonly #name: string;
  #applied: { readonly ruleset: Ruleset; readonly ports: readonly OpenedPort[] } | undefined;
  /** Set after nft failed, which leaves the kernel's state unknown. */
  #isInDoubt = false;
  /** The ports at the last conntrack cleanup. */
  #cleaned: readonly OpenedPort[] = [];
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

  /** True when some pod's port would have to be opened or closed. */
  get isStale(): boolean {
    return this.#isInDoubt || JSON.stringify(this.#applied?.ports ?? []) !== JSON.stringify(this.#ports());
  }

  async #sync(): Promise<void> {
    const { nft, nodeIps, scope } = this.#options;
    const ports = this.#ports();
    const ruleset = nodeRuleset({
      bridge: bridgeName(scope),
      openedPorts: ports,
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
    this.#applied = { ruleset, ports };
    if (before === undefined) this.#cleaned = [];
    await runCleanup(this.#cleanup);
  }

  async #cleanUpFlows(): Promise<void> {
    if (this.#applied === undefined) return;
    const { commands } = this.#options;
    const { ports } = this.#applied;
    await dropUntranslatedFlows(commands, udpPorts(this.#cleaned), udpPorts(ports));
    const open = new Set(ports.map((port) => JSON.stringify(port)));
    const closed = this.#cleaned.filter((port) => port.protocol === 'udp' && !open.has(JSON.stringify(port)));
    await dropFlows(
      commands,
      closed.map(({ podIp, containerPort }) => ({ protocol: 'udp', ip: podIp, port: containerPort })),
    );
    this.#cleaned = ports;
  }

  #ports(): readonly OpenedPort[] {
    return [...this.#options.sandboxes()].flatMap(({ identity, state }) =>
      identity.role === 'sandbox' && state.kind === 'running' && identity.podIp !== ''
        ? parseHostPorts(identity.hostPorts).map((port) => ({ ...port, podIp: identity.podIp }))
        : [],
    );
  }
}

function udpPorts(ports: readonly OpenedPort[]): readonly UdpPort[] {
  return ports
    .filter(({ protocol }) => protocol === 'udp')
    .map(({ hostIp, hostPort }) => ({ ip: hostIp, port: hostPort }));
}
