import { isDeepStrictEqual } from 'node:util';
import { agentV1, entryKey } from '@berth/wire';
import { failureText, RetryLoop, runInTurns, WorkStatus, type World } from '@berth/world';
import type { Log } from '../logging/log.ts';
import type { NodeScope } from '../pod-model/container-identity.ts';
import type { PortPredicate } from './address-owners.ts';
import { type ApiAddresses, apiServiceKey, withReachableApi } from './api-endpoints.ts';
import { runCleanup, type StaleFlow } from './connection-tracking.ts';
import { mapLayout } from './endpoint-maps.ts';
import { dropInvalidChain } from './fixed-rules.ts';
import { ForwardedFlows } from './forwarded-flows.ts';
import { type HostState, type HostStateOptions, readHostState } from './host-state.ts';
import { serviceTableName } from './interface-names.ts';
import { listeningPorts } from './listening-ports.ts';
import type { NetworkChanges } from './network-checks.ts';
import { NetworkOwnership } from './network-ownership.ts';
import { CheckedTable } from './network-table-check.ts';
import { type NetworkUpdate, putEntry, type ServiceChanges, wholeTable, wholeUpdate } from './network-update.ts';
import type { KernelTables, NftTool } from './nft-tool.ts';
import type { NodeReach } from './node-reach.ts';
import { applyRoutes, openLoopback } from './node-routes.ts';
import { rulesetChange, rulesetReplacement } from './ruleset.ts';
import { ServiceFlows, staleFlows } from './service-flows.ts';
import { concernedServices } from './service-reach.ts';
import { ServiceRules } from './service-ruleset.ts';
import type { Protocol } from './service-targets.ts';
import { SharedDirectory } from './shared-directory.ts';

/** A follower waits this long for the owner to receive a table itself before it forwards its own copy. */
const handOverMs = 1500;
const loggedErrorsMax = 10;
const retryMsMax = 30_000;

export interface ClusterNetworkOptions extends HostStateOptions {
  readonly nft: NftTool;
  readonly scope: NodeScope;
  readonly reach: NodeReach;
  readonly apiAddresses?: ApiAddresses | undefined;
  readonly world: World;
  readonly log: Log;
  /** Called with each newer table. */
  readonly onTable?: (checked: CheckedTable) => void;
  /** Called when the kernel has this network table. */
  readonly onApplied: (table: NetworkUpdate) => void;
  /** Called when the set of agents that share this network namespace changes. */
  readonly onSharing: () => void;
}

interface CheckedPort {
  readonly protocol: Protocol;
  readonly ip: string;
  readonly port: number;
  readonly listens: boolean;
}

/**
 * Programs the cluster's services and routes into the kernel. Agents in one network namespace share the nftables
 * tables: the owner writes them, and the followers wait for its confirmation.
 */
export class ClusterNetwork implements Disposable {
  readonly #options: ClusterNetworkOptions;
  readonly #table: string;
  readonly #ownership: NetworkOwnership;
  readonly #subscription: Disposable;
  readonly #apiChanges: Disposable | undefined;
  #wanted: CheckedTable | undefined;
  /** Whether `#wanted` is the table to which the changed keys of the next offer refer. */
  #hasLastOffer = false;
  /** The Services as they were last confirmed, and the keys of those whose rules may differ now. */
  readonly #confirmed = new Map<string, agentV1.ServiceEntry>();
  readonly #pending = new Set<string>();
  /** Ahead of `#confirmed` while routes cannot be applied. */
  readonly #inKernel = new Map<string, agentV1.ServiceEntry>();
  #nodes: readonly string[] = [];
  #poolAddresses: ReadonlySet<string> = new Set();
  /** Undefined while the kernel's table is unknown, so that the next attempt replaces it. */
  #rules: ServiceRules | undefined;
  #host: HostState | undefined;
  #isHostStale = false;
  /** Set while nft fails. Changes then wait for the back-off, because each attempt loads the whole table. */
  #isBackingOff = false;
  readonly #flows = new ServiceFlows();
  readonly #forwardedFlows = new ForwardedFlows();
  readonly #cleanup: RetryLoop;
  #conflicts: ReadonlySet<string> = new Set();
  /** The ports of this machine that the current rules depend on. */
  #checkedPorts: CheckedPort[] = [];
  readonly #loop: RetryLoop;
  /** On a follower: the failures that the owner reports, and its delay if it is frozen. */
  readonly #ownerFailure: WorkStatus;
  readonly #ownerDelay: WorkStatus;
  #ownerVersion = 0;
  #handOver: Disposable | undefined;

  constructor(options: ClusterNetworkOptions) {
    this.#options = options;
    const { scope, world, log } = options;
    this.#table = serviceTableName(scope.clusterId);
    this.#loop = new RetryLoop('serviceRules', () => this.#attempt(), { world, log, retryMsMax });
    this.#cleanup = new RetryLoop('flows', () => this.#cleanUpFlows(), { world, log, subject: 'Services' });
    this.#ownerFailure = new WorkStatus('serviceRules', { world, log });
    this.#ownerDelay = new WorkStatus('networkOwner', { world });
    this.#apiChanges = options.apiAddresses?.onChange(() => this.#servicesChanged([apiServiceKey]));
    this.#ownership = new NetworkOwnership({
      directory: SharedDirectory.of(scope.clusterId, options.commands.filePrefix),
      nodeName: scope.nodeName,
      world,
      log,
      onOwner: () => this.#becomeOwner(),
      onNodes: (nodes) => this.#shareWith(nodes),
      onApplied: (version) => this.#onOwnerApplied(version),
      onFailed: (error) => this.#ownerFailure.failed(error),
      onTable: (encoded) => {
        this.#take(wholeUpdate(agentV1.NetworkTable.decode(Buffer.from(encoded, 'base64'))));
        this.#hasLastOffer = false;
      },
    });
    this.#subscription = options.reach.subscribe((before, after) => {
      const services = this.#wanted && this.isOwner ? concernedServices(this.#wanted, before, after) : [];
      const keys = services.filter(({ clusterIp, stack }) => clusterIp !== '' || stack?.own).map(entryKey);
      if (keys.length > 0) this.#servicesChanged(keys);
    });
  }

  /** Leaves the kernel state in place, so that pods and services keep working without the agent. */
  [Symbol.dispose](): void {
    for (const work of [this.#loop, this.#cleanup, this.#ownerFailure, this.#ownerDelay]) work[Symbol.dispose]();
    this.#subscription[Symbol.dispose]();
    this.#apiChanges?.[Symbol.dispose]();
    this.#handOver?.[Symbol.dispose]();
    this.#ownership[Symbol.dispose]();
  }

  /** The newest table known here, whether the kernel has it already or not. */
  get current(): CheckedTable | undefined {
    return this.#wanted;
  }

  get isOwner(): boolean {
    return this.#ownership.isOwner;
  }

  /** Other agents of this cluster live in the same network namespace. */
  get isShared(): boolean {
    return !this.#ownership.isOwner || this.#nodes.length > 1;
  }

  /** Accepts a table from a server. A table older than the current one is ignored, because that server is behind. */
  offer(update: NetworkUpdate): void {
    this.#hasLastOffer = this.#take(this.#hasLastOffer ? update : { ...update, changed: undefined });
    if (this.#ownership.isOwner) return;
    this.#handOver?.[Symbol.dispose]();
    this.#handOver = this.#options.world.timers.after(handOverMs, () => {
      const bytes = agentV1.NetworkTable.encode(wholeTable(update)).finish();
      this.#ownership.offerTable(Buffer.from(bytes).toString('base64'));
    });
  }

  /** Sets the load balancer addresses that were allocated from pools. */
  servePoolAddresses(addresses: ReadonlySet<string>): void {
    if (addresses.symmetricDifference(this.#poolAddresses).size === 0) return;
    this.#poolAddresses = addresses;
    this.#request();
  }

  /**
   * Restores rules and routes that other programs removed, and yields ports on which host processes have started to
   * listen. `tables` lists the kernel's current tables.
   */
  async verify(tables: KernelTables, changes: NetworkChanges): Promise<void> {
    this.#isHostStale ||= changes.has('routing');
    if (this.#ownerVersion < (this.#wanted?.version ?? 0) && this.#ownerFailure.error === undefined)
      this.#ownerDelay.failed('another agent on this host manages them, and has not applied the last change');
    if (!this.#ownership.isOwner || this.#rules === undefined) return;
    if (!tables.has(this.#table)) return this.#renew();
    if (this.#isHostStale || (await this.#haveListenersChanged())) this.#hostChanged();
  }

  /** Like `verify`, but also picks up changes of the servers' addresses. */
  async verifyAll(changes: NetworkChanges): Promise<void> {
    if (!this.#ownership.isOwner || this.#rules === undefined) return;
    if (changes.has('tables') && !(await this.#options.nft.hasChain(this.#table, dropInvalidChain)))
      return this.#renew();
    if (this.#haveServersChanged()) return this.#request();
    await openLoopback(this.#host?.devices ?? []);
  }

  #renew(): void {
    this.#rules = undefined;
    this.#hostChanged();
  }

  #hostChanged(): void {
    this.#isHostStale = true;
    this.#request();
  }

  #servicesChanged(keys: Iterable<string>): void {
    for (const key of keys) this.#pending.add(key);
    this.#request();
  }

  #request(): void {
    if (!this.#isBackingOff) this.#loop.request();
  }

  /** Returns false if the table is older than the current one. */
  #take(update: NetworkUpdate): boolean {
    const { log, onTable, podCidr, reach } = this.#options;
    const table = this.#wanted ?? new CheckedTable(podCidr);
    const { routes, version } = table;
    if (update.version < version) return false;
    const faults = table.take(update);
    this.#wanted = table;
    for (const key of table.changed) this.#pending.add(key);
    onTable?.(table);
    const logged = { count: faults.length, faults: faults.slice(0, loggedErrorsMax) };
    if (faults.length > 0) log.warn(logged, 'ignored invalid entries of the network table');
    if (table.routes !== routes) reach.routesChanged(table.routes);
    this.#request();
    return true;
  }

  #becomeOwner(): void {
    for (const status of [this.#ownerFailure, this.#ownerDelay]) status[Symbol.dispose]();
    this.#options.log.info({ table: this.#table }, "this agent now manages the host's service table");
    this.#renew();
  }

  #shareWith(nodes: readonly string[]): void {
    this.#nodes = nodes;
    this.#options.onSharing();
    this.#hostChanged();
  }

  #onOwnerApplied(version: number): void {
    this.#ownerVersion = version;
    for (const status of [this.#ownerFailure, this.#ownerDelay]) status.succeeded();
    if (this.#wanted === undefined || version < this.#wanted.version) return;
    this.#handOver?.[Symbol.dispose]();
    this.#confirm(this.#wanted, this.#takePending(this.#wanted));
  }

  #takePending({ services }: CheckedTable): ServiceChanges {
    const changes = new Map(this.#pending.values().map((key) => [key, services.get(key)]));
    this.#pending.clear();
    return changes;
  }

  #confirm({ version, routes }: Pick<NetworkUpdate, 'routes' | 'version'>, changes: ServiceChanges): void {
    for (const [key, entry] of changes) putEntry(this.#confirmed, key, entry);
    this.#options.onApplied({ version, routes, services: this.#confirmed, changed: [...changes.keys()] });
  }

  async #attempt(): Promise<void> {
    const table = this.#wanted;
    if (table === undefined || !this.#ownership.isOwner) return;
    const [{ version, routes }, rules] = [table, this.#rules];
    if (rules === undefined) for (const key of table.services.keys()) this.#pending.add(key);
    // The table can change during any wait, so everything that depends on it is read first.
    const changes = this.#takePending(table);
    const changed = [...changes.keys()].filter((key) => changes.get(key) !== this.#inKernel.get(key));
    const stale = staleFlows(
      changed.flatMap((key) => this.#inKernel.get(key) ?? []),
      changed.flatMap((key) => changes.get(key) ?? []),
      (ip) => table.withEndpointAt(ip),
    );
    try {
      const known = this.#host;
      const host = await this.#currentHost(routes);
      await this.#applyRules(rules, host, changes, stale);
      if (host.routes !== known?.routes) {
        await applyRoutes(this.#options.commands, this.#options.podCidr, host.routes);
        await openLoopback(host.devices);
      }
      this.#host = host;
    } catch (error) {
      for (const key of changes.keys()) this.#pending.add(key);
      this.#host = undefined;
      this.#ownership.notifyFailed(failureText(error));
      throw error;
    }
    this.#ownership.notifyApplied(version);
    this.#confirm({ version, routes }, changes);
    await runCleanup(this.#cleanup);
  }

  async #applyRules(
    known: ServiceRules | undefined,
    host: HostState,
    changes: ServiceChanges,
    stale: readonly StaleFlow[],
  ): Promise<void> {
    const { apiAddresses, commands, nft, reach } = this.#options;
    let rules = known;
    try {
      rules ??= new ServiceRules(host, await mapLayout(commands));
      const entries = new Map(
        changes.entries().map(([key, each]) => [key, each && withReachableApi(each, apiAddresses)]),
      );
      rules.take(entries, host);
      if (known === undefined) this.#checkedPorts = [];
      if (rules.areOwnersStale) this.#logConflicts(rules.assignAddresses(await this.#takenPorts(host)));
      const { current } = reach;
      const { from, to, targets, forwardings } = await runInTurns(this.#options.world, rules.resumableStep(current));
      await nft.apply(known ? rulesetChange(this.#table, from, to) : rulesetReplacement(this.#table, to));
      this.#flows.applied(targets, stale, current);
      this.#forwardedFlows.applied(forwardings);
    } catch (error) {
      this.#rules = undefined;
      this.#isBackingOff = true;
      throw error;
    }
    for (const [key, entry] of changes) putEntry(this.#inKernel, key, entry);
    if (known !== undefined) return;
    this.#rules = rules;
    this.#flows.forgetCleanups();
    this.#forwardedFlows.forgetCleanups();
    // Changes may have arrived during this attempt.
    if (this.#isBackingOff) this.#loop.request();
    this.#isBackingOff = false;
  }

  async #cleanUpFlows(): Promise<void> {
    await this.#flows.cleanUp(this.#options.commands);
    await this.#forwardedFlows.cleanUp(this.#options.commands);
  }

  #haveServersChanged(): boolean {
    return !isDeepStrictEqual(this.#options.reservedAddresses?.() ?? [], this.#host?.servers);
  }

  /** Runs `ip` only if the nodes, the servers or this machine may have changed. */
  async #currentHost(nodes: readonly agentV1.NodeRoute[]): Promise<HostState> {
    const [known, poolAddresses] = [this.#host, this.#poolAddresses];
    if (known?.nodes === nodes && !this.#isHostStale && !this.#haveServersChanged())
      return known.poolAddresses === poolAddresses ? known : { ...known, poolAddresses };
    this.#isHostStale = false;
    return await readHostState(this.#options, { nodes, poolAddresses, sharing: this.#nodes });
  }

  /** Protects the ports of host processes, and those of servers and agents even while they are not listening. */
  async #takenPorts({ ownAddresses, servers }: HostState): Promise<PortPredicate> {
    const isListening = await listeningPorts();
    const reserved = servers.filter(({ ip }) => ownAddresses?.includes(ip));
    this.#checkedPorts = [];
    return (protocol, ip, port) => {
      const listens = isListening(protocol, ip, port);
      this.#checkedPorts.push({ protocol, ip, port, listens });
      return (
        listens ||
        (protocol === 'tcp' && reserved.some((at) => at.port === port && (at.ip === ip || ip === '127.0.0.1')))
      );
    };
  }

  /** Whether a host process has started or stopped listening on a port that a Service requests. */
  async #haveListenersChanged(): Promise<boolean> {
    if (this.#checkedPorts.length === 0) return false;
    const isListening = await listeningPorts(new Set(this.#checkedPorts.map(({ protocol }) => protocol)));
    return this.#checkedPorts.some(({ protocol, ip, port, listens }) => isListening(protocol, ip, port) !== listens);
  }

  /** Logs each conflict once, for as long as it lasts. */
  #logConflicts(conflicts: readonly string[]): void {
    const added = conflicts.filter((conflict) => !this.#conflicts.has(conflict));
    this.#conflicts = new Set(conflicts);
    if (added.length === 0) return;
    const logged = added.slice(0, loggedErrorsMax);
    this.#options.log.warn(
      { count: added.length, conflicts: logged },
      'Services request addresses that are already in use',
    );
  }
}
