import {
  type Cidr,
  type Node,
  type Pod,
  type PodStatus,
  parseCidr,
  poolAddressSection,
  sealOpeningSection,
  sealSection,
} from '@berth/api';
import { type AgentNetworkStatus, overlaySection } from '@berth/api/overlay';
import { RetryLoop, type World } from '@berth/world';
import { ClusterZone } from './dns/cluster-zone.ts';
import { DnsServer } from './dns/dns-server.ts';
import { type DockerClient, dockerClientOf } from './dns/docker-names.ts';
import { nodeResponder } from './dns/node-responder.ts';
import { hasTemporaryDnsServer, startTemporaryDnsServer, stopTemporaryDnsServer } from './dns/temporary-server.ts';
import { dnsPort, isClusterNameServer } from './dns/upstream-servers.ts';
import { messageOf } from './engine/engine-error.ts';
import type { NodeIdentity } from './identity/node-identity.ts';
import { Ipv6Ingress } from './ipv6/ipv6-ingress.ts';
import type { Log } from './logging/log.ts';
import { ApiConnections } from './network/api-connections.ts';
import { apiServiceKey } from './network/api-endpoints.ts';
import { ClusterNetwork, type ClusterNetworkOptions } from './network/cluster-network.ts';
import type { Reach } from './network/endpoint-choice.ts';
import { HealthCheckPorts } from './network/health-check-ports.ts';
import { hostAddresses } from './network/host-addresses.ts';
import { HostPodNetwork } from './network/host-pod-network.ts';
import { type NetworkChanges, NetworkChecks } from './network/network-checks.ts';
import { type NetworkUpdate, wholeTable } from './network/network-update.ts';
import type { KernelTables } from './network/nft-tool.ts';
import { NodeReach, type ReachSource } from './network/node-reach.ts';
import { ServiceIndex } from './network/service-index.ts';
import { type AddressedPod, StackAddresses } from './network/stack-addresses.ts';
import type { Host } from './open-host.ts';
import { Overlay } from './overlay/overlay.ts';
import type { NodeScope } from './pod-model/container-identity.ts';
import { isSandbox, type ObservedContainer } from './pod-model/observed-container.ts';
import type { EventSink, PreviousRuns } from './pod-model/pod-ports.ts';
import { PolicyEnforcer } from './policy/policy-enforcer.ts';
import { PoolAddresses } from './pool/pool-addresses.ts';
import { SealEnforcer, type SealEnforcerOptions } from './seal/seal-enforcer.ts';
import type { NodeSections } from './session/node-sections.ts';

const loggedNodesMax = 10;

export interface NodeNetworkOptions extends Required<Pick<ClusterNetworkOptions, 'reservedAddresses'>> {
  readonly apiAddresses?: ClusterNetworkOptions['apiAddresses'];
  readonly host: Host;
  readonly identity: NodeIdentity;
  readonly scope: NodeScope;
  readonly nodeIp: string;
  readonly nodeIpv6?: string | undefined;
  /** The runtime directory, as a path in the agent's mount namespace. */
  readonly runtimeDir: string;
  readonly dataDir: string;
  readonly sections: NodeSections;
  readonly world: World;
  readonly log: Log;
  readonly containers: () => readonly ObservedContainer[];
  readonly podOf: (uid: string) => Pod | undefined;
  readonly namespaceOf: SealEnforcerOptions['namespaceOf'];
  readonly events: EventSink;
  readonly previous?: PreviousRuns | undefined;
  /** Called when the kernel's rules reflect the table. */
  readonly onApplied: (table: NetworkUpdate) => void;
}

/** The node's networking: pod interfaces, the overlay, services, host ports and DNS. */
export class NodeNetwork implements AsyncDisposable {
  readonly pods: HostPodNetwork;
  readonly cluster: ClusterNetwork;
  readonly policies: PolicyEnforcer;
  readonly seals: SealEnforcer;
  /** Called when a firewall has been reloaded. */
  readonly firewallResetListeners: Set<() => void> = new Set();
  readonly ipv6: Ipv6Ingress;
  readonly #options: NodeNetworkOptions;
  readonly #overlay: Overlay;
  readonly #reach: NodeReach;
  readonly #pool: PoolAddresses;
  readonly #subscriptions = new DisposableStack();
  readonly #stop = new AbortController();
  readonly #checks: NetworkChecks;
  readonly #podCidr = Promise.withResolvers<Cidr>();
  readonly #firstTable = Promise.withResolvers<void>();
  readonly #firstRules = Promise.withResolvers<void>();
  readonly #dnsOpened = Promise.withResolvers<void>();
  readonly #zone: ClusterZone;
  readonly #stacks = new StackAddresses();
  readonly #healthChecked = new ServiceIndex(({ healthCheckNodePort }) => (healthCheckNodePort ? ['all'] : []));
  #healthChecks: HealthCheckPorts | undefined;
  #setup: RetryLoop | undefined;
  readonly #dnsSetup: RetryLoop;
  #dns: DnsServer | undefined;

  constructor(options: NodeNetworkOptions) {
    this.#options = options;
    const { host, identity, scope, nodeIp, world, log, containers, events, onApplied } = options;
    const { commands, nft } = host;
    const { podCidr, serviceCidr, clusterDomain } = identity.settings;
    this.#reach = new NodeReach(scope.nodeName);
    this.#zone = new ClusterZone(clusterDomain, { services: [] }, nodeIp, this.#reach.current);
    this.#subscriptions.use(this.#reach.subscribe((before, after) => this.#reachChanged(before, after)));
    const hostPortIps = () => (this.cluster.isShared ? [nodeIp] : []);
    const { namespaceOf, nodeIpv6: address, podOf, runtimeDir } = options;
    const enforcing = { commands, nft, scope, runtimeDir, containers, world, log };
    this.policies = new PolicyEnforcer(enforcing);
    this.seals = new SealEnforcer({ ...enforcing, clusterCidr: podCidr, serviceCidr, namespaceOf, podOf });
    this.#subscriptions.use(options.sections.subscribe(sealSection, (entries) => void this.seals.update(entries)));
    this.#subscriptions.use(
      options.sections.subscribe(sealOpeningSection, (entries) => this.seals.updateOpenings(entries)),
    );
    this.ipv6 = new Ipv6Ingress({ commands, nft, scope, address, runtimeDir, world, log });
    const onFirewallReset = () => {
      this.ipv6.restoreFirewall();
      this.#overlay.restoreFirewall();
      this.#pool.restoreFirewall();
      for (const listener of this.firewallResetListeners) listener();
    };
    this.pods = new HostPodNetwork({
      onFirewallReset,
      previous: options.previous,
      policies: {
        admit: (id, pod) => this.policies.admit(id).then(() => this.seals.admit(id, pod)),
        heldAddresses: () => [...this.policies.heldAddresses(), ...this.seals.heldAddresses()],
      },
      stacks: {
        addressesFor: (uid) => this.#stacks.addressesFor(options.podOf(uid)),
        isRecorded: (address) => this.#stacks.isRecorded(address),
        isDeleted(uid) {
          const pod = options.podOf(uid);
          return pod === undefined || pod.metadata.deletionTimestamp !== undefined;
        },
        staticRoutes: () =>
          this.#stacks.hasStaticAddresses ? this.#stacks.staticRoutes(this.#runningPods(), this.#reach.current) : [],
      },
      commands,
      nft,
      world,
      log,
      scope,
      clusterCidr: podCidr,
      hostPortIps,
      containers,
      events,
    });
    const apiConnections = new ApiConnections({
      commands,
      apiAddresses: options.apiAddresses,
      pidAt: (ip) => sandboxPidAt(containers(), ip),
      log,
    });
    this.cluster = new ClusterNetwork({
      commands,
      nft,
      scope,
      podCidr: parseCidr(podCidr),
      serviceCidr: parseCidr(serviceCidr),
      world,
      log,
      reach: this.#reach,
      reservedAddresses: options.reservedAddresses,
      apiAddresses: options.apiAddresses,
      onApplied: (table) => {
        this.#firstRules.resolve();
        onApplied(table);
        if (this.#healthChecked.update(table).length > 0) this.#updateHealthChecks();
        void apiConnections.update([table.services.get(apiServiceKey) ?? []].flat());
      },
      onTable: (checked) => {
        this.#zone.update(checked);
        if (this.#stacks.update(checked)) this.pods.updateRules();
        this.ipv6.update(checked);
        this.#firstTable.resolve();
      },
      onSharing: () => this.pods.applyHostPorts(),
    });
    this.#overlay = new Overlay({
      ...{ commands, nft, scope, nodeIp, world, log },
      clusterCidr: parseCidr(podCidr),
      dataDir: options.dataDir,
      hadPods: containers().length > 0,
      report: (facts) => options.sections.report(overlaySection, facts),
      onReach: (measured) => this.#reach.measured(measured),
    });
    const isOffline = () => options.previous?.isOffline === true;
    this.#pool = new PoolAddresses({ commands, nft, scope, nodeIp, isOffline, world, log });
    this.#subscriptions.use(options.sections.subscribe(overlaySection, (entries) => this.#overlay.configure(entries)));
    this.#subscriptions.use(
      options.sections.subscribe(poolAddressSection, (entries) => {
        this.cluster.servePoolAddresses(new Set(entries.keys()));
        this.#pool.configure(entries);
      }),
    );
    this.#dnsSetup = new RetryLoop('clusterDns', () => this.#openDns(), { world, log });
    this.#checks = new NetworkChecks({
      ...{ commands, nft, world, log },
      verify: (tables, changes) => this.#verify(tables, changes),
      verifyAll: (changes) => this.#verifyAll(changes),
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    this.#checks[Symbol.dispose]();
    this.cluster[Symbol.dispose]();
    this.#subscriptions.dispose();
    await Promise.all([this.#setup?.[Symbol.asyncDispose](), this.#dnsSetup[Symbol.asyncDispose]()]);
    this.pods[Symbol.dispose]();
    await Promise.all([this.policies[Symbol.asyncDispose](), this.seals[Symbol.asyncDispose]()]);
    await this.ipv6[Symbol.asyncDispose]();
    await Promise.all([this.#overlay[Symbol.asyncDispose](), this.#pool[Symbol.asyncDispose]()]);
    this.#healthChecks?.[Symbol.dispose]();
    await this.#dns?.[Symbol.asyncDispose]();
  }

  /** True once the node has a pod CIDR and serves DNS. */
  get isOpen(): boolean {
    return this.#dns !== undefined;
  }

  /** Resolves when the node's bridge is set up. */
  get podCidr(): Promise<Cidr> {
    return this.#podCidr.promise;
  }

  /** Resolves when this process has set up every part of the network that pods need. */
  get firstApplied(): Promise<unknown> {
    return Promise.all([
      this.#firstRules.promise,
      this.#dnsOpened.promise,
      this.policies.firstApplied,
      this.#overlay.firstApplied,
    ]);
  }

  /** What this node knows by itself about reachable and near endpoints. */
  get reach(): ReachSource {
    return this.#reach;
  }

  podChanged(pod: Pod, status: PodStatus): void {
    this.#reach.podChanged(pod, status);
  }

  status(): AgentNetworkStatus {
    const [overlay, pool] = [this.#overlay.status(), this.#pool.status()];
    const { unreachableNodes, unreachableZones } = this.#reach.current;
    const avoided = { nodes: [...unreachableNodes].sort(), zones: [...unreachableZones].sort() };
    return {
      ...overlay,
      avoided,
      addresses: pool.addresses,
      problems: [...overlay.problems, ...pool.problems, ...this.ipv6.problems],
    };
  }

  /** The DNS server address and cluster domain for pods. */
  resolver(): { readonly address: string; readonly clusterDomain: string } {
    return { address: this.pods.gateway, clusterDomain: this.#options.identity.settings.clusterDomain };
  }

  /** Lets another process answer the pods' DNS queries until the next agent does. A failure is only logged. */
  async prepareRestart(): Promise<void> {
    const { host, identity, nodeIp, runtimeDir, log } = this.#options;
    const table = this.cluster.current;
    if (this.#dns === undefined || table === undefined) return;
    await startTemporaryDnsServer(runtimeDir, {
      ...{ address: this.pods.gateway, port: dnsPort, nodeIp, table: wholeTable(table), reach: this.#reach.current },
      ...{ clusterDomain: identity.settings.clusterDomain, filePrefix: host.commands.filePrefix },
      dockerClients: this.#runningPods().flatMap(({ pod, address }) => dockerClientOf(pod, address) ?? []),
    }).catch((error: unknown) => log.warn({ error: messageOf(error) }, 'pods have no DNS while the agent restarts'));
  }

  /** Sets up the network once the Node has a pod CIDR. Later changes are ignored. */
  nodeChanged(node: Node): void {
    const range = rangeOf(node);
    if (range === undefined || this.#setup !== undefined || this.#stop.signal.aborted) return;
    this.#setup = new RetryLoop('networkSetup', () => this.#open(range), this.#options);
    this.#setup.request();
  }

  async #open(range: Cidr): Promise<void> {
    await this.policies.open(range);
    await this.seals.open(range);
    await this.pods.open(range);
    this.#podCidr.resolve(range);
    this.#overlay.open();
    await this.#openHealthChecks();
    // Without a table, this agent would deny the names that the temporary server still knows.
    if (hasTemporaryDnsServer(this.#options.runtimeDir))
      void this.#firstTable.promise.then(() => this.#dnsSetup.request());
    else this.#dnsSetup.request();
  }

  async #openHealthChecks(): Promise<void> {
    const { log, host, nodeIp, scope, world } = this.#options;
    // Nodes that share a machine each answer at their own address.
    const listenIp = (await hostAddresses(host.commands)).isCreatedByBerth(nodeIp) ? nodeIp : '0.0.0.0';
    this.#healthChecks ??= new HealthCheckPorts({
      nodeName: scope.nodeName,
      host: listenIp,
      reach: this.#reach,
      world,
      log,
    });
    this.#updateHealthChecks();
  }

  #updateHealthChecks(): void {
    if (!this.#stop.signal.aborted) this.#healthChecks?.update(this.#healthChecked.get('all'));
  }

  async #openDns(): Promise<void> {
    const { host, runtimeDir, world, log } = this.#options;
    const responder = nodeResponder({
      filePrefix: host.commands.filePrefix,
      world,
      zone: () => this.#zone,
      settings: () => this.cluster.current?.dns,
      dockerClient: (address) => this.#dockerClientAt(address),
      sealedClient: (address) => this.seals.dnsClientAt(address),
      isAgent: (ip) =>
        ip === this.pods.gateway || isClusterNameServer(ip, this.cluster.current?.routes ?? [], this.#zone),
    });
    this.#dns ??= await DnsServer.open({ address: this.pods.gateway, port: dnsPort, responder, world, log });
    stopTemporaryDnsServer(runtimeDir);
    this.#dnsOpened.resolve();
  }

  #runningPods(): readonly AddressedPod[] {
    return this.#options.containers().flatMap(({ identity, state }) => {
      if (identity.role !== 'sandbox' || identity.podIp === '' || state.kind !== 'running') return [];
      const pod = this.#options.podOf(identity.uid);
      return pod === undefined ? [] : { pod, address: identity.podIp };
    });
  }

  #dockerClientAt(address: string): DockerClient | undefined {
    const { containers, podOf } = this.#options;
    const sandbox = containers().find(({ identity }) => identity.role === 'sandbox' && identity.podIp === address);
    const pod = sandbox && podOf(sandbox.identity.uid);
    return pod && dockerClientOf(pod, address);
  }

  #reachChanged(before: Reach, after: Reach): void {
    this.#zone.reach = after;
    if (this.#stacks.hasStaticAddresses) this.pods.updateRules();
    const { unreachableNodes: nodes, unreachableZones: zones } = after;
    if (nodes.symmetricDifference(before.unreachableNodes).size === 0) return;
    const fields = { count: nodes.size, nodes: [...nodes].slice(0, loggedNodesMax), zones: [...zones] };
    this.#options.log.info(fields, 'the set of unreachable nodes has changed');
  }

  async #verify(tables: KernelTables, changes: NetworkChanges): Promise<void> {
    this.#updateHealthChecks();
    this.policies.verify(tables);
    this.seals.verify(tables);
    this.#overlay.verify(tables, changes);
    this.#pool.verify(tables, changes);
    this.ipv6.verify(changes);
    await this.pods.verify(tables, changes);
    await this.cluster.verify(tables, changes);
  }

  async #verifyAll(changes: NetworkChanges): Promise<void> {
    this.#overlay.verifyAll(changes);
    await this.pods.verifyAll(changes);
    await this.cluster.verifyAll(changes);
  }
}

function sandboxPidAt(containers: readonly ObservedContainer[], ip: string): number | undefined {
  for (const { identity, state } of containers.filter(isSandbox))
    if (identity.podIp === ip && state.kind === 'running') return state.pid;
  return undefined;
}

function rangeOf({ spec }: Node): Cidr | undefined {
  const text = spec.podCIDR;
  return text === undefined || text === '' ? undefined : parseCidr(text);
}
