import { isDeepStrictEqual } from 'node:util';
import { type Cidr, formatCidr, parseCidr } from '@berth/api';
import { agentV1 } from '@berth/wire';
import { failureText, RetryLoop, WorkStatus, type World } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import type { Log } from '../logging/log.ts';
import type { NodeScope } from '../pod-model/container-identity.ts';
import type { PortPredicate } from './address-owners.ts';
import { gatewayOf } from './address-pool.ts';
import { type ApiAddresses, withReachableApi } from './api-endpoints.ts';
import { avoidedFlows, dropFlows, releaseFlows, runCleanup, staleFlows } from './connection-tracking.ts';
import { type HostAddresses, hostAddresses } from './host-addresses.ts';
import { serviceTableName } from './interface-names.ts';
import { listeningPorts } from './listening-ports.ts';
import type { NetworkChanges } from './network-checks.ts';
import { NetworkOwnership } from './network-ownership.ts';
import { type CheckedTable, checkedNetworkTable } from './network-table-check.ts';
import type { KernelTables, NftTool } from './nft-tool.ts';
import type { NodeReach } from './node-reach.ts';
import { applyRoutes, areRoutesMissing, neededRoutes, openLoopback, type Route } from './node-routes.ts';
import { type Ruleset, rulesetChange, rulesetReplacement } from './ruleset.ts';
import { changesService } from './service-reach.ts';
import { dropInvalidChain, serviceRuleset } from './service-ruleset.ts';
import type { Protocol } from './service-targets.ts';
import { SharedDirectory } from './shared-directory.ts';
import { dropUntranslatedFlows, servedUdpPorts, type UdpPort } from './untranslated-flows.ts';

/** A follower waits this long for the owner to receive a table itself before it forwards its own copy. */
const handOverMs = 1500;
const loggedErrorsMax = 10;

export interface ClusterNetworkOptions {
  readonly commands: HostCommands;
  readonly nft: NftTool;
  readonly scope: NodeScope;
  /** All pods of the cluster. */
  readonly podCidr: Cidr;
  readonly serviceCidr: Cidr | undefined;
  /** TCP addresses of the servers and of this agent, which no Service may take. */
  readonly reservedAddresses?: () => readonly { readonly ip: string; readonly port: number }[];
  readonly reach: NodeReach;
  readonly apiAddresses?: ApiAddresses | undefined;
  readonly world: World;
  readonly log: Log;
  /** Called with each newer table. */
  readonly onTable?: (checked: CheckedTable) => void;
  /** Called when the kernel has this network table. */
  readonly onApplied: (table: agentV1.NetworkTable) => void;
  /** Called when the set of agents that share this network namespace changes. */
  readonly onSharing: () => void;
}

interface CheckedPort {
  readonly protocol: Protocol;
  readonly ip: string;
  readonly port: number;
  readonly listens: boolean;
}

interface AppliedNetwork {
  readonly ruleset: Ruleset;
  readonly services: readonly agentV1.ServiceEntry[];
  readonly reach: NodeReach['current'];
  readonly udpPorts: readonly UdpPort[];
  readonly routes: readonly Route[];
  /** The devices of these routes. */
  readonly devices: readonly (string | undefined)[];
  readonly servers: readonly { readonly ip: string; readonly port: number }[];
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
  #wanted: agentV1.NetworkTable | undefined;
  #nodes: readonly string[] = [];
  /** Replaced only when it changes, because the rules of all Services are then computed again. */
  #localNodes: readonly agentV1.NodeRoute[] = [];
  #poolAddresses: ReadonlySet<string> = new Set();
  /** The state that this process last applied to the kernel. */
  #applied: AppliedNetwork | undefined;
  /**
   * The services at the last conntrack cleanup. Kept apart from `#applied`, because flows survive a table replacement.
   */
  #conntrackServices: readonly agentV1.ServiceEntry[] = [];
  /** The keys of `avoidedFlows` at the last conntrack cleanup. */
  #avoided: ReadonlySet<string> = new Set();
  /** The UDP ports at the last conntrack cleanup. */
  #udpPorts: readonly UdpPort[] = [];
  readonly #cleanup: RetryLoop;
  #faults: ReadonlySet<string> = new Set();
  #conflicts: ReadonlySet<string> = new Set();
  /** The ports of this machine that the current rules depend on. */
  #checkedPorts: CheckedPort[] = [];
  #areRoutesInDoubt = false;
  readonly #loop: RetryLoop;
  /** On a follower: the failures that the owner reports, and its delay if it is frozen or too old to report them. */
  readonly #ownerFailure: WorkStatus;
  readonly #ownerDelay: WorkStatus;
  #ownerVersion = 0;
  #handOver: Disposable | undefined;

  constructor(options: ClusterNetworkOptions) {
    this.#options = options;
    const { scope, world, log } = options;
    this.#table = serviceTableName(scope.clusterId);
    this.#loop = new RetryLoop('serviceRules', () => this.#attempt(), { world, log });
    this.#cleanup = new RetryLoop('flows', () => this.#cleanUpFlows(), { world, log, subject: 'Services' });
    this.#ownerFailure = new WorkStatus('serviceRules', { world, log });
    this.#ownerDelay = new WorkStatus('networkOwner', { world });
    this.#apiChanges = options.apiAddresses?.onChange(() => this.#loop.request());
    this.#ownership = new NetworkOwnership({
      directory: SharedDirectory.of(scope.clusterId, options.commands.filePrefix),
      nodeName: scope.nodeName,
      world,
      log,
      onOwner: () => this.#becomeOwner(),
      onNodes: (nodes) => this.#shareWith(nodes),
      onApplied: (version) => this.#onOwnerApplied(version),
      onFailed: (error) => this.#ownerFailure.failed(error),
      onTable: (encoded) => this.#take(agentV1.NetworkTable.decode(Buffer.from(encoded, 'base64'))),
    });
    this.#subscription = options.reach.subscribe((before, after) => {
      const services = this.#wanted?.services ?? [];
      if (services.some((service) => service.clusterIp !== '' && changesService(service, before, after)))
        this.#loop.request();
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
  get current(): agentV1.NetworkTable | undefined {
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
  offer(table: agentV1.NetworkTable): void {
    this.#take(table);
    if (this.#ownership.isOwner) return;
    this.#handOver?.[Symbol.dispose]();
    this.#handOver = this.#options.world.timers.after(handOverMs, () => {
      const encoded = Buffer.from(agentV1.NetworkTable.encode(table).finish()).toString('base64');
      this.#ownership.offerTable(encoded);
    });
  }

  /** Sets the load balancer addresses that were allocated from pools. */
  servePoolAddresses(addresses: ReadonlySet<string>): void {
    if (addresses.symmetricDifference(this.#poolAddresses).size === 0) return;
    this.#poolAddresses = addresses;
    this.#loop.request();
  }

  /**
   * Restores rules and routes that other programs removed, and yields ports on which host processes have started to
   * listen. `tables` lists the kernel's current tables.
   */
  async verify(tables: KernelTables, changes: NetworkChanges): Promise<void> {
    this.#areRoutesInDoubt ||= changes.has('routing');
    if (this.#ownerVersion < (this.#wanted?.version ?? 0) && this.#ownerFailure.error === undefined)
      this.#ownerDelay.failed('another agent on this host manages them, and has not applied the last change');
    const applied = this.#applied;
    if (!this.#ownership.isOwner || applied === undefined) return;
    if (!tables.has(this.#table)) return this.#renew();
    const lacksRoutes = this.#areRoutesInDoubt && (await areRoutesMissing(this.#options.commands, applied.routes));
    this.#areRoutesInDoubt = false;
    if (lacksRoutes || (await this.#haveListenersChanged())) this.#loop.request();
  }

  /** Like `verify`, but also picks up changes of the host's and the servers' addresses. */
  async verifyAll(changes: NetworkChanges): Promise<void> {
    const { nft, reservedAddresses } = this.#options;
    const applied = this.#applied;
    if (!this.#ownership.isOwner) return;
    // A replacement that is under way may have read the addresses before they changed.
    if (applied === undefined) return this.#loop.request();
    if (changes.has('tables') && !(await nft.hasChain(this.#table, dropInvalidChain))) return this.#renew();
    if (changes.has('routing') || !isDeepStrictEqual(reservedAddresses?.() ?? [], applied.servers))
      return this.#loop.request();
    await openLoopback(applied.devices);
  }

  #renew(): void {
    this.#applied = undefined;
    this.#loop.request();
  }

  #take(received: agentV1.NetworkTable): void {
    if (this.#wanted !== undefined && received.version < this.#wanted.version) return;
    const checked = checkedNetworkTable(received, this.#options.podCidr);
    const { table, faults } = checked;
    this.#options.onTable?.(checked);
    this.#logInvalidEntries(faults);
    const hasSameRoutes = table.routes === this.#wanted?.routes;
    this.#wanted = table;
    if (!hasSameRoutes) this.#options.reach.routesChanged(table.routes);
    this.#loop.request();
  }

  /** Logs each error once, for as long as it lasts. */
  #logInvalidEntries(faults: readonly string[]): void {
    const added = faults.filter((fault) => !this.#faults.has(fault));
    this.#faults = new Set(faults);
    if (added.length === 0) return;
    const logged = added.slice(0, loggedErrorsMax);
    this.#options.log.warn({ count: added.length, faults: logged }, 'ignored invalid entries of the network table');
  }

  #becomeOwner(): void {
    for (const status of [this.#ownerFailure, this.#ownerDelay]) status[Symbol.dispose]();
    this.#options.log.info({ table: this.#table }, "this agent now manages the host's service table");
    this.#renew();
  }

  #shareWith(nodes: readonly string[]): void {
    this.#nodes = nodes;
    this.#options.onSharing();
    this.#loop.request();
  }

  #onOwnerApplied(version: number): void {
    this.#ownerVersion = version;
    for (const status of [this.#ownerFailure, this.#ownerDelay]) status.succeeded();
    if (this.#wanted === undefined || version < this.#wanted.version) return;
    this.#handOver?.[Symbol.dispose]();
    this.#confirm(this.#wanted);
  }

  #confirm(table: agentV1.NetworkTable): void {
    this.#options.onApplied(table);
  }

  async #attempt(): Promise<void> {
    if (this.#wanted === undefined || !this.#ownership.isOwner) return;
    try {
      await this.#sync(this.#wanted);
    } catch (error) {
      // The kernel's state is unknown, so the next attempt replaces the whole table.
      this.#applied = undefined;
      this.#ownership.notifyFailed(failureText(error));
      throw error;
    }
  }

  async #sync(table: agentV1.NetworkTable): Promise<void> {
    const { commands, nft, podCidr, serviceCidr } = this.#options;
    const addresses = await hostAddresses(commands);
    const poolAddresses = this.#poolAddresses;
    // A node in another site can have the same private address as this one, but its bridge is not here.
    const withOwnIp = table.routes.filter(({ nodeIp }) => addresses.isOwn(nodeIp));
    const counts = Map.groupBy(withOwnIp, ({ nodeIp }) => nodeIp);
    const isHere = ({ nodeIp, podCidr: block }: Route) =>
      addresses.isOwn(nodeIp) && (counts.get(nodeIp)?.length === 1 || addresses.isOwn(gatewayOf(parseCidr(block))));
    const local = table.routes.filter((route) => isHere(route) || this.#nodes.includes(route.nodeName));
    if (!isDeepStrictEqual(local, this.#localNodes)) this.#localNodes = local;
    const localNodes = this.#localNodes;
    const isTaken = await this.#takenPorts(table, addresses);
    this.#checkedPorts = [];
    const servers = this.#options.reservedAddresses?.() ?? [];
    const reach = this.#options.reach.current;
    const ruleset = serviceRuleset({
      reach,
      services: withReachableApi(table.services, this.#options.apiAddresses),
      podCidrs: [formatCidr(podCidr)],
      localNodes,
      createdAddresses: localNodes.map(({ nodeIp }) => nodeIp).filter(addresses.isCreatedByBerth),
      serviceCidr: serviceCidr === undefined ? undefined : formatCidr(serviceCidr),
      ownAddresses: addresses.own,
      hostAddresses: [...table.routes.map(({ nodeIp }) => nodeIp), ...servers.map(({ ip }) => ip)],
      poolAddresses,
      isTaken,
    });
    this.#logConflicts(ruleset.conflicts);
    const before = this.#applied;
    const change =
      before === undefined
        ? rulesetReplacement(this.#table, ruleset)
        : rulesetChange(this.#table, before.ruleset, ruleset);
    await nft.apply(change);
    const remote = table.routes.filter((route) => !local.includes(route));
    const routes = neededRoutes(remote, addresses);
    await applyRoutes(commands, podCidr, routes);
    const devices = routes.map(({ nodeIp }) => addresses.interfaceOf(nodeIp));
    await openLoopback(devices);
    const udpPorts = servedUdpPorts(table.services, localNodes, poolAddresses);
    this.#applied = { ruleset, services: table.services, reach, udpPorts, routes, devices, servers };
    this.#ownership.notifyApplied(table.version);
    this.#confirm(table);
    if (before === undefined) this.#udpPorts = [];
    await runCleanup(this.#cleanup);
  }

  async #cleanUpFlows(): Promise<void> {
    if (this.#applied === undefined) return;
    const { commands } = this.#options;
    const { reach, services, udpPorts } = this.#applied;
    await dropFlows(commands, staleFlows(this.#conntrackServices, services));
    this.#conntrackServices = services;
    const avoided = avoidedFlows(services, reach);
    await releaseFlows(
      commands,
      [...avoided].flatMap(([key, flow]) => (this.#avoided.has(key) ? [] : [flow])),
    );
    this.#avoided = new Set(avoided.keys());
    await dropUntranslatedFlows(commands, this.#udpPorts, udpPorts);
    this.#udpPorts = udpPorts;
  }

  /** Protects the ports of host processes, and those of servers and agents even while they are not listening. */
  async #takenPorts({ services }: agentV1.NetworkTable, own: HostAddresses): Promise<PortPredicate> {
    const usesMachine = ({ externalIps, ports }: agentV1.ServiceEntry): boolean =>
      externalIps.length > 0 || ports.some(({ balancerIps, nodePort }) => nodePort !== 0 || balancerIps.length > 0);
    if (!services.some(usesMachine)) return () => false;
    const isListening = await listeningPorts();
    const reserved = (this.#options.reservedAddresses?.() ?? []).filter(({ ip }) => own.isOwn(ip));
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
