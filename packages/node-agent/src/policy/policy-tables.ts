import type { DeniedFlow, PolicyDirection } from '@berth/api/network-policy';
import type { HostCommands } from '../host/host-commands.ts';
import type { KernelTables, NftTool } from '../network/nft-tool.ts';
import { type Ruleset, rulesetChange, rulesetReplacement, type TableFamily, tableRemoval } from '../network/ruleset.ts';
import { spoofedChain } from './frame-ruleset.ts';
import { deniedFlowSeconds, parseDenyName } from './policy-ruleset.ts';

export type PolicyRulesets = Readonly<Record<TableFamily, Ruleset>>;

export interface PolicyCounters {
  readonly denied: readonly {
    readonly namespace: string;
    readonly direction: PolicyDirection;
    readonly packets: number;
  }[];
  /** Undefined without a frame filter. */
  readonly spoofedFrames: number | undefined;
}

/** The parts of `nft --json list table` that are read here. */
interface ListedObject {
  readonly rule?: {
    readonly chain: string;
    readonly expr: readonly { readonly counter?: { readonly packets: number } }[];
  };
  readonly set?: { readonly name: string; readonly elem?: readonly { readonly elem: ListedFlow }[] };
}

interface ListedFlow {
  readonly val: { readonly concat: readonly [string, string, string | number, number?] };
  readonly expires?: number;
  readonly counter?: { readonly packets: number };
}

const protocolNames: Readonly<Record<string, string>> = { 1: 'ICMP', 6: 'TCP', 17: 'UDP', 132: 'SCTP' };

/** The two nftables tables of one node's policies, or of its seals. They stay in the kernel when the agent stops. */
export class PolicyTables {
  readonly #name: string;
  readonly #commands: HostCommands;
  readonly #nft: NftTool;
  #kernel: PolicyRulesets | 'absent' | 'unknown' = 'unknown';
  #hasBridgeFamily = true;

  constructor(name: string, commands: HostCommands, nft: NftTool) {
    this.#name = name;
    this.#commands = commands;
    this.#nft = nft;
  }

  /** False on a kernel without the bridge family of nftables. */
  get filtersFrames(): boolean {
    return this.#hasBridgeFamily;
  }

  /** Changes both tables in one transaction. `absent` deletes them. */
  async apply(wanted: PolicyRulesets | 'absent'): Promise<void> {
    const before = this.#kernel;
    if (before === wanted) return;
    try {
      await this.#nft.apply(this.#change(before, wanted));
    } catch (error) {
      this.#kernel = 'unknown';
      if (!this.#hasBridgeFamily || !(await this.#lacksBridgeFamily())) throw error;
      this.#hasBridgeFamily = false;
      await this.#nft.apply(this.#change('unknown', wanted));
    }
    this.#kernel = wanted;
  }

  /** Whether another program has deleted a table. If so, the next `apply` replaces both. */
  areLost(tables: KernelTables): boolean {
    if (typeof this.#kernel === 'string') return false;
    if (tables.has(this.#name) && (!this.#hasBridgeFamily || tables.has(`bridge ${this.#name}`))) return false;
    this.#kernel = 'unknown';
    return true;
  }

  async counters(): Promise<PolicyCounters> {
    if (typeof this.#kernel === 'string') return { denied: [], spoofedFrames: undefined };
    const counted = async (family: TableFamily) =>
      (await this.#list(family, '--terse')).flatMap(({ rule }) => {
        const packets = rule?.expr.find(({ counter }) => counter)?.counter?.packets;
        return rule === undefined || packets === undefined ? [] : [{ chain: rule.chain, packets }];
      });
    const denied = (await counted('ip')).flatMap(({ chain, packets }) => {
      const owner = parseDenyName(chain);
      return owner === undefined ? [] : [{ ...owner, packets }];
    });
    return { denied, spoofedFrames: (await counted('bridge')).find(({ chain }) => chain === spoofedChain)?.packets };
  }

  /** By namespace. */
  async deniedFlows(): Promise<Readonly<Record<string, readonly DeniedFlow[]>>> {
    const flows = new Map<string, DeniedFlow[]>();
    for (const [name, recorded] of typeof this.#kernel === 'string' ? [] : await this.flowsBySet()) {
      const owner = parseDenyName(name);
      if (owner === undefined || recorded.length === 0) continue;
      const listed = recorded.map((flow) => ({ direction: owner.direction, ...flow }));
      flows.set(owner.namespace, [...(flows.get(owner.namespace) ?? []), ...listed]);
    }
    return Object.fromEntries(flows);
  }

  /** The contents of the sets that record flows, also in the table of an earlier agent. Rejects without a table. */
  async flowsBySet(): Promise<ReadonlyMap<string, readonly Omit<DeniedFlow, 'direction'>[]>> {
    const flowOf = ({ elem: { val, counter, expires = deniedFlowSeconds } }: { readonly elem: ListedFlow }) => {
      const [source, destination, number, port = 0] = val.concat;
      const protocol = protocolNames[number] ?? String(number).toUpperCase();
      const use = { packets: counter?.packets ?? 0, secondsAgo: deniedFlowSeconds - expires };
      return { source, destination, protocol, port, ...use };
    };
    const sets = (await this.#list('ip')).flatMap(({ set }) => (set && /_(?:ports|other)$/.test(set.name) ? set : []));
    return new Map(sets.map(({ name, elem = [] }) => [name, elem.map(flowOf)]));
  }

  #change(before: PolicyRulesets | 'absent' | 'unknown', wanted: PolicyRulesets | 'absent'): readonly string[] {
    const families: readonly TableFamily[] = this.#hasBridgeFamily ? ['ip', 'bridge'] : ['ip'];
    return families.flatMap((family) => {
      if (wanted === 'absent') return tableRemoval(this.#name, family);
      if (typeof before === 'string') return rulesetReplacement(this.#name, wanted[family], family);
      return rulesetChange(this.#name, before[family], wanted[family], family);
    });
  }

  /** Tries an empty base chain. Any other failure of nft must not switch the frame filter off. */
  #lacksBridgeFamily(): Promise<boolean> {
    const table = `${this.#name}-probe`;
    const chain = `add chain bridge ${table} probe { type filter hook prerouting priority 0; }`;
    return this.#nft.apply([`add table bridge ${table}`, chain, `delete table bridge ${table}`]).then(
      () => false,
      (error: unknown) =>
        /not supported|Error: (Could not process rule: )?No such file or directory/.test(String(error)),
    );
  }

  async #list(family: TableFamily, ...options: readonly string[]): Promise<readonly ListedObject[]> {
    if (family === 'bridge' && !this.#hasBridgeFamily) return [];
    const listing = await this.#commands.run('nft', ['--json', ...options, 'list', 'table', family, this.#name]);
    return (JSON.parse(listing) as { readonly nftables: readonly ListedObject[] }).nftables;
  }
}
