import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { type Cidr, formatCidr } from '@berth/api';
import { proxyAddressOf } from '@berth/api/ingress';
import {
  type NodePolicyState,
  type PolicyMode,
  type PolicyPodEntry,
  type PolicySection,
  policySectionText,
} from '@berth/api/network-policy';
import { messageOf, RetryLoop, type World } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import type { Log } from '../logging/log.ts';
import { gatewayOf } from '../network/address-pool.ts';
import { deleteFlows } from '../network/connection-tracking.ts';
import { bridgeName, policyTableName, vethName } from '../network/interface-names.ts';
import type { KernelTables, NftTool } from '../network/nft-tool.ts';
import type { NodeScope } from '../pod-model/container-identity.ts';
import type { ObservedContainer } from '../pod-model/observed-container.ts';
import { PodStepError } from '../pod-model/pod-ports.ts';
import { AddressHolds } from './address-holds.ts';
import { frameRuleset } from './frame-ruleset.ts';
import { policyRuleset } from './policy-ruleset.ts';
import { type PolicyCounters, type PolicyRulesets, PolicyTables } from './policy-tables.ts';

/** How long a sandbox waits for its rules. After that it is discarded with an event, and the pod gets a new one. */
const admissionLimitMs = 20_000;
const noFrameFilter =
  'the kernel lacks the bridge family of nftables (CONFIG_NF_TABLES_BRIDGE), so pods with NET_RAW can spoof addresses';

export interface PolicyEnforcerOptions {
  readonly commands: HostCommands;
  readonly nft: NftTool;
  readonly scope: NodeScope;
  readonly runtimeDir: string;
  readonly containers: () => readonly ObservedContainer[];
  readonly world: World;
  readonly log: Log;
}

interface Sandbox {
  readonly uid: string;
  readonly namespace: string;
  readonly address: string;
  /** The last entry of its pod. A force-deleted pod loses its entry while it still runs. */
  entry?: PolicyPodEntry | undefined;
}

/** The rules of a pod that the servers do not list: isolated, by rules that do not exist. */
const closed = { ingress: [''], egress: [''] };

/**
 * Enforces the network policies of this node's pods. A sandbox is connected only after the kernel has its pod's rules.
 * While the cluster has no policy, there is no table and no pod waits.
 */
export class PolicyEnforcer implements AsyncDisposable {
  readonly #options: PolicyEnforcerOptions;
  readonly #tables: PolicyTables;
  readonly #holds: AddressHolds;
  readonly #sandboxes = new Map<string, Sandbox>();
  readonly #stop = new AbortController();
  #range: Cidr | undefined;
  /** Undefined until it is known. Until then, the rules of an earlier agent stay as they are. */
  #section: PolicySection | undefined;
  #applied: { readonly section: PolicySection; readonly admitted: ReadonlySet<string> } | undefined;
  #updates = 0;
  #appliedUpdates = 0;
  /** An earlier agent left rules. If not, and no server has ever sent a section, there are no policies to wait for. */
  #foundRules = true;
  readonly #firstApplied = Promise.withResolvers<void>();
  #progress = Promise.withResolvers<void>();
  readonly #loop: RetryLoop;

  constructor(options: PolicyEnforcerOptions) {
    const { commands, nft, runtimeDir, scope, world } = options;
    this.#options = options;
    this.#loop = new RetryLoop('policies', () => this.#attempt(), options);
    this.#tables = new PolicyTables(policyTableName(scope), commands, nft);
    this.#holds = new AddressHolds(join(runtimeDir, 'held-addresses'), world.clock);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    this.#notify();
    await this.#loop[Symbol.asyncDispose]();
    await this.#holds.saved();
  }

  /** Undefined while the cluster has no policy. */
  get mode(): PolicyMode | undefined {
    const entry = this.#section?.get('mode');
    return entry?.kind === 'mode' ? entry.mode : undefined;
  }

  get firstApplied(): Promise<void> {
    return this.#firstApplied.promise;
  }

  async open(range: Cidr): Promise<void> {
    await this.#holds.load();
    this.#foundRules = (await this.#options.nft.tables()).has(policyTableName(this.#options.scope));
    this.#range = range;
    this.#loop.request();
  }

  /** Resolves when the kernel has this section or a later one. */
  async update(section: PolicySection): Promise<void> {
    this.#section = section;
    const update = ++this.#updates;
    this.#loop.request();
    this.#notify();
    while (this.#appliedUpdates < update && !this.#stop.signal.aborted) await this.#progress.promise;
  }

  /** The rules of a new sandbox are applied while the engine starts it. */
  containersChanged(): void {
    if (this.mode !== undefined && this.#trackSandboxes()) this.#loop.request();
  }

  /** Resolves when the sandbox may be connected. */
  async admit(sandboxId: string): Promise<void> {
    const { commands, world } = this.#options;
    const isAdmitted = () =>
      this.#section === undefined
        ? !this.#foundRules
        : this.mode !== 'enforce' || this.#applied?.admitted.has(sandboxId) === true;
    if (!isAdmitted()) {
      this.containersChanged();
      let isLate = false;
      using _limit = world.timers.after(admissionLimitMs, () => {
        isLate = true;
        this.#notify();
      });
      while (!isAdmitted()) {
        if (isLate) {
          const why = this.#loop.status.error ?? 'no server has sent them';
          throw new PodStepError('FailedCreatePodSandBox', `the pod's network policies are not applied: ${why}`);
        }
        await this.#progress.promise;
      }
    }
    const sandbox = this.#sandboxes.get(sandboxId);
    if (this.mode !== 'enforce' || !sandbox?.entry?.ingress.length) return;
    // Packets for the connections of the address's former pod would count as replies.
    await deleteFlows(commands, [['--orig-src', sandbox.address]]).catch((error: unknown) => {
      // Nodes without the program have always run isolated pods. The cleanup for Services reports that it is missing.
      if (messageOf(error).endsWith('ENOENT')) return;
      throw new PodStepError(
        'FailedCreatePodSandBox',
        `cannot delete the earlier connections of the pod's address: ${messageOf(error)}`,
      );
    });
  }

  heldAddresses(): readonly string[] {
    return this.mode === 'enforce' ? this.#holds.held : [];
  }

  /** Restores tables that another program removed. */
  verify(tables: KernelTables): void {
    if (this.#loop.running === undefined && this.#tables.areLost(tables)) this.#loop.request();
  }

  counters(): Promise<PolicyCounters> {
    return this.#tables.counters();
  }

  async state(): Promise<NodePolicyState> {
    const section = this.#applied?.section;
    const digest = section === undefined ? '' : createHash('sha256').update(policySectionText(section)).digest('hex');
    const problem =
      this.#loop.status.error ?? (this.#tables.filtersFrames || this.mode === undefined ? undefined : noFrameFilter);
    return { digest, ...(problem === undefined ? {} : { problem }), denied: await this.#tables.deniedFlows() };
  }

  /** Returns whether a sandbox was added or removed. */
  #trackSandboxes(): boolean {
    const known = this.#sandboxes.size;
    // A network namespace outlives its sandbox while containers still run in it.
    const alive = new Set<string>();
    for (const { id, identity, state } of this.#options.containers()) {
      if (identity.role !== 'sandbox') {
        if (state.kind === 'running') alive.add(identity.sandboxId);
      } else if (identity.podIp !== '') {
        const { uid, namespace, podIp: address } = identity;
        alive.add(id);
        if (!this.#sandboxes.has(id)) this.#sandboxes.set(id, { uid, namespace, address });
      }
    }
    const hasAdded = this.#sandboxes.size > known;
    for (const id of this.#sandboxes.keys()) if (!alive.has(id)) this.#sandboxes.delete(id);
    return hasAdded || this.#sandboxes.size < known;
  }

  #notify(): void {
    this.#progress.resolve();
    this.#progress = Promise.withResolvers();
  }

  async #attempt(): Promise<void> {
    if (this.#section === undefined || this.#range === undefined) return;
    const updates = this.#updates;
    await this.#sync(this.#section, this.#range);
    this.#appliedUpdates = updates;
    this.#firstApplied.resolve();
    this.#notify();
  }

  async #sync(section: PolicySection, range: Cidr): Promise<void> {
    const { mode } = this;
    const admitted = new Set<string>();
    if (mode === undefined) {
      this.#sandboxes.clear();
      this.#holds.update([]);
      await this.#tables.apply('absent');
    } else {
      this.#trackSandboxes();
      const entries = new Map(
        [...section.values()].flatMap((entry) => (entry.kind === 'pod' ? [[entry.uid, entry] as const] : [])),
      );
      for (const [id, sandbox] of this.#sandboxes) {
        sandbox.entry = entries.get(sandbox.uid) ?? sandbox.entry;
        if (mode === 'enforce' && entries.has(sandbox.uid)) admitted.add(id);
      }
      this.#holds.update([...entries.values(), ...this.#sandboxes.values()].map(({ address }) => address));
      await this.#tables.apply(this.#rulesets(mode, section, range));
      const isFirst = this.#applied?.section.has('mode') !== true;
      if (isFirst && !this.#tables.filtersFrames) this.#options.log.warn({}, noFrameFilter);
    }
    this.#applied = { section, admitted };
  }

  #rulesets(mode: PolicyMode, section: PolicySection, range: Cidr): PolicyRulesets {
    const bridge = bridgeName(this.#options.scope);
    // In audit mode, pods start without waiting for their entry, and that traffic is no denial.
    const pods = [...this.#sandboxes.values()].flatMap(({ address, entry, namespace }) =>
      entry === undefined && mode === 'audit' ? [] : [{ ...(entry ?? closed), address, namespace }],
    );
    const veths = [
      ...[...this.#sandboxes].map(([id, { address }]) => ({ name: vethName(id), address })),
      { name: vethName(`ingress-${bridge}`), address: proxyAddressOf(range) },
    ];
    return {
      ip: policyRuleset({ mode, section, pods, bridge, nodeCidr: formatCidr(range) }),
      bridge: frameRuleset({ mode, gateway: gatewayOf(range), veths }),
    };
  }
}
