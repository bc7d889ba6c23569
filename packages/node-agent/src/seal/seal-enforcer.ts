import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type Cidr,
  isSealed,
  type Namespace,
  type Pod,
  type RefusedFlow,
  type SealEntry,
  type SealOpenings,
} from '@berth/api';
import { RetryLoop, writeFileAtomically } from '@berth/world';
import { bridgeName, sealTableName } from '../network/interface-names.ts';
import type { KernelTables } from '../network/nft-tool.ts';
import type { SandboxIdentity } from '../pod-model/container-identity.ts';
import { PodStepError } from '../pod-model/pod-ports.ts';
import { AddressHolds } from '../policy/address-holds.ts';
import type { PolicyEnforcerOptions } from '../policy/policy-enforcer.ts';
import { PolicyTables } from '../policy/policy-tables.ts';
import { AllowedDestinations } from './allowed-destinations.ts';
import type { SealedClient } from './placeholder-addresses.ts';
import { RefusalRecords } from './refusal-records.ts';
import { recordsName, sealRulesets } from './seal-ruleset.ts';
import { readSavedSeals, type SavedSeals, type SealedSandbox, sealsFileIn } from './sealed-sandboxes.ts';

export interface SealEnforcerOptions extends PolicyEnforcerOptions {
  readonly clusterCidr: string;
  readonly serviceCidr: string;
  /** Servers send a sealed namespace before its first pod. */
  readonly namespaceOf: (name: string) => Pick<Namespace, 'metadata'> | undefined;
  readonly podOf: (uid: string) => Pick<Pod, 'metadata'> | undefined;
}

/**
 * Confines this node's pods of sealed namespaces, and records what they try to reach. A sandbox is connected only after
 * the kernel has its rules. A node without such a pod has no table.
 */
export class SealEnforcer implements AsyncDisposable {
  readonly #options: SealEnforcerOptions;
  readonly #tables: PolicyTables;
  readonly #holds: AddressHolds;
  readonly #records: RefusalRecords;
  readonly #loop: RetryLoop;
  readonly #allowed: AllowedDestinations;
  readonly #sandboxes = new Map<string, SealedSandbox>();
  #peers: ReadonlyMap<string, SealEntry> | undefined;
  #range: Cidr | undefined;
  /** The sandboxes whose rules the kernel may have, also from an earlier agent. */
  #written: readonly SealedSandbox[] = [];
  /** Those of this agent's last transaction. Undefined while the next one replaces the tables. */
  #applied: ReadonlySet<string> | undefined;
  #savedText = '';

  constructor(options: SealEnforcerOptions) {
    const { commands, nft, runtimeDir, scope, world } = options;
    this.#options = options;
    this.#loop = new RetryLoop('seals', () => this.#sync(), options);
    this.#allowed = new AllowedDestinations([options.clusterCidr, options.serviceCidr]);
    this.#tables = new PolicyTables(sealTableName(scope), commands, nft);
    this.#holds = new AddressHolds(join(runtimeDir, 'held-sealed-addresses'), world.clock);
    this.#records = new RefusalRecords(join(runtimeDir, 'seal-refusals.json'), world.clock);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#loop[Symbol.asyncDispose]();
    await Promise.all([this.#holds.saved(), this.#records.save()]);
  }

  /** Must resolve before the node answers a DNS query. */
  async open(range: Cidr): Promise<void> {
    if (this.#range !== undefined) return;
    await Promise.all([this.#holds.load(), this.#records.load()]);
    const { peers, sandboxes } = readSavedSeals(this.#options.runtimeDir);
    for (const sandbox of sandboxes) this.#sandboxes.set(sandbox.id, sandbox);
    this.#written = sandboxes;
    this.#peers ??= new Map(peers);
    this.#range = range;
    this.#loop.request();
  }

  /** Resolves when the kernel has the peers, or the attempt has failed. */
  async update(peers: ReadonlyMap<string, SealEntry>): Promise<void> {
    this.#peers = peers;
    this.#loop.request();
    await this.#loop.running;
  }

  updateOpenings(openings: ReadonlyMap<string, SealOpenings>): void {
    this.#allowed.update(openings);
    this.#loop.request();
  }

  containersChanged(): void {
    if (this.#trackSandboxes()) this.#loop.request();
  }

  /** Resolves when the sandbox may be connected. */
  async admit(sandboxId: string, { metadata: { namespace = '' } }: Pick<Pod, 'metadata'>): Promise<void> {
    if (!isSealed(this.#options.namespaceOf(namespace)) && !this.#sandboxes.has(sandboxId)) return;
    this.#loop.request();
    await this.#loop.running;
    if (this.#applied?.has(sandboxId) === true && this.#tables.filtersFrames) return;
    const reason = this.#tables.filtersFrames
      ? (this.#loop.status.error ?? 'the sandbox has no address of its own')
      : 'its kernel lacks the bridge family of nftables (CONFIG_NF_TABLES_BRIDGE)';
    throw new PodStepError('FailedCreatePodSandBox', `this node cannot seal the namespace ${namespace}: ${reason}`);
  }

  /** Other nodes may still let their sealed pods reach these addresses. */
  heldAddresses(): readonly string[] {
    return this.#holds.held;
  }

  /** Undefined unless a sealed pod has the address. */
  dnsClientAt(address: string): SealedClient | undefined {
    const sandbox = this.#sandboxes.values().find((each) => each.address === address);
    return (
      sandbox && {
        namespace: sandbox.namespace,
        placeholderFor: (name) => this.#records.placeholderFor(sandbox.namespaceUid, name),
        openerFor: (name) =>
          this.#allowed.allows(sandbox, name) ? (found) => this.#open(sandbox, name, found) : undefined,
      }
    );
  }

  async #open(sandbox: SealedSandbox, name: string, addresses: readonly string[]): Promise<readonly string[]> {
    const before = this.#allowed.flowsOf(sandbox).map(({ address }) => address);
    const usable = this.#allowed.learn(sandbox, name, addresses);
    if (this.#allowed.flowsOf(sandbox).length !== before.length || !usable.every((each) => before.includes(each)))
      this.#loop.request();
    await this.#loop.running;
    return usable;
  }

  /** Restores tables that another program removed. */
  verify(tables: KernelTables): void {
    this.containersChanged();
    if (this.#loop.running !== undefined || !this.#tables.areLost(tables)) return;
    this.#applied = undefined;
    this.#loop.request();
  }

  async refusedFlows(namespaceUid: string): Promise<readonly RefusedFlow[]> {
    await this.#loop.running;
    if (this.#written.some((each) => each.namespaceUid === namespaceUid)) await this.#readRecords();
    return this.#records.flowsOf(namespaceUid);
  }

  /** Returns whether a sandbox was added or removed. */
  #trackSandboxes(): boolean {
    const known = this.#sandboxes.size;
    // A network namespace outlives its sandbox while containers still run in it.
    const alive = new Set<string>();
    for (const { id, identity, state } of this.#options.containers()) {
      if (identity.role === 'sandbox') {
        alive.add(id);
        if (!this.#sandboxes.has(id)) this.#addIfSealed(id, identity);
      } else if (state.kind === 'running') alive.add(identity.sandboxId);
    }
    const hasAdded = this.#sandboxes.size > known;
    for (const id of this.#sandboxes.keys()) if (!alive.has(id)) this.#sandboxes.delete(id);
    return hasAdded || this.#sandboxes.size < known;
  }

  #addIfSealed(id: string, { namespace, pod, podIp: address, uid }: SandboxIdentity): void {
    const found = this.#options.namespaceOf(namespace);
    if (!isSealed(found) || address === '') return;
    const service = this.#options.podOf(uid)?.metadata.labels?.['berth.dev/service'] ?? pod;
    this.#sandboxes.set(id, { id, address, namespace, namespaceUid: found?.metadata.uid ?? '', service });
  }

  async #sync(): Promise<void> {
    const [range, peers = new Map<string, SealEntry>()] = [this.#range, this.#peers];
    if (range === undefined) return;
    this.#trackSandboxes();
    const sandboxes = [...this.#sandboxes.values()];
    this.#holds.update([...sandboxes.map(({ address }) => address), ...[...peers.values()].flat()]);
    this.#records.prune(sandboxes);
    if (sandboxes.length + this.#written.length === 0) return;
    const ended = this.#written.filter(({ id }) => !sandboxes.some((each) => each.id === id));
    // The transaction deletes records. Tables that another program has removed have none, and must be restored anyway.
    if (ended.length > 0 || this.#applied === undefined) await this.#readRecords().catch(() => undefined);
    this.#written = [...ended, ...sandboxes];
    await this.#save({ sandboxes: this.#written, peers: [...peers] });
    const { clusterCidr, scope, serviceCidr } = this.#options;
    const openings = {
      proxies: this.#allowed.proxies,
      allowed: sandboxes.flatMap((each) => this.#allowed.flowsOf(each)),
    };
    const input = { ...openings, sandboxes, peers, bridge: bridgeName(scope), range, clusterCidr, serviceCidr };
    this.#applied = undefined;
    await this.#tables.apply(sandboxes.length === 0 ? 'absent' : sealRulesets(input));
    this.#applied = new Set(sandboxes.map(({ id }) => id));
    this.#written = sandboxes;
    await this.#save({ sandboxes, peers: [...peers] });
  }

  async #readRecords(): Promise<void> {
    const sandboxes = this.#written;
    if (sandboxes.length === 0) return;
    const sets = await this.#tables.flowsBySet();
    for (const sandbox of sandboxes) {
      const flows = ['ports', 'other'].flatMap((suffix) => sets.get(`${recordsName(sandbox)}_${suffix}`) ?? []);
      this.#records.take(sandbox, flows);
    }
    await this.#records.save();
  }

  async #save(seals: SavedSeals): Promise<void> {
    const text = JSON.stringify(seals);
    if (text === this.#savedText) return;
    await mkdir(this.#options.runtimeDir, { recursive: true });
    await writeFileAtomically(sealsFileIn(this.#options.runtimeDir), Buffer.from(text));
    this.#savedText = text;
  }
}
