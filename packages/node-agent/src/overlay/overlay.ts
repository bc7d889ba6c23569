import { readFile } from 'node:fs/promises';
import { type Cidr, formatCidr, type SectionEntries } from '@berth/api';
import {
  type AgentNetworkStatus,
  type NodeNetworkFacts,
  nodeSubnetsMax,
  type OverlayNode,
  type OverlaySettings,
} from '@berth/api/overlay';
import { RetryLoop, WorkStatus, type World } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import type { Log } from '../logging/log.ts';
import type { MeasuredReach } from '../network/endpoint-choice.ts';
import { FirewallOpenings } from '../network/firewall-openings.ts';
import { type HostAddresses, hostAddresses } from '../network/host-addresses.ts';
import { hostMtu } from '../network/host-mtu.ts';
import { bridgeName } from '../network/interface-names.ts';
import type { NetworkChanges } from '../network/network-checks.ts';
import type { KernelTables, NftTool } from '../network/nft-tool.ts';
import type { NodeScope } from '../pod-model/container-identity.ts';
import { assignRelaySlots, deviceMtu, kernelPlan, linkOfPath } from './kernel-plan.ts';
import { reportedKeys, rotatedKeys } from './key-rotation.ts';
import { LearnedEndpoints } from './learned-endpoints.ts';
import { type Inspection, OverlayKernel } from './overlay-kernel.ts';
import { type OverlayNames, overlayNames } from './overlay-names.ts';
import { overlayOpenings } from './overlay-removal.ts';
import { newKeyPair, newOverlayState, type OverlayState, OverlayStateFile } from './overlay-state.ts';
import { overlayTopology, type PathId, type Topology } from './overlay-topology.ts';
import { PathProber } from './path-prober.ts';
import { peerStatus } from './peer-status.ts';
import { fastPeersMax } from './reach-tracker.ts';

/** Peers install a new key first. If both ends started their handshakes at once, both would fail and wait 5 s. */
const keyDelayMs = 300;
/** A plain route from before the overlay is forbidden once a probed path has answered for this long. */
const plainRouteGraceMs = 10_000;
/** Probes alone stay below this rate. */
const busyBytesPerSecond = 2000;
const missingProgram =
  'the program wg is missing, so pods in other sites cannot be reached: install the package wireguard-tools';

export interface OverlayOptions {
  readonly commands: HostCommands;
  readonly nft: NftTool;
  readonly scope: NodeScope;
  readonly nodeIp: string;
  readonly clusterCidr: Cidr;
  readonly dataDir: string;
  /** Whether the node had pods when this process started. */
  readonly hadPods: boolean;
  readonly report: (facts: NodeNetworkFacts) => void;
  readonly onReach: (measured: MeasuredReach) => void;
  readonly world: World;
  readonly log: Log;
}

/** What a pass must do besides applying the chosen paths. */
type Work = 'machine' | 'keys' | Inspection;

interface Machine {
  readonly addresses: HostAddresses;
  readonly underlayMtu: number;
  readonly hasWg: boolean;
}

/** Connects this node's pods to those of all other nodes. The tunnels and routes stay when the agent stops. */
export class Overlay implements AsyncDisposable {
  readonly #options: OverlayOptions;
  readonly #names: OverlayNames;
  readonly #file: OverlayStateFile;
  readonly #kernel: OverlayKernel;
  readonly #prober: PathProber;
  readonly #firewall: FirewallOpenings;
  readonly #loop: RetryLoop;
  readonly #tunnels: WorkStatus;
  readonly #endpoints = new LearnedEndpoints((address) => this.#machine?.addresses.isOwn(address) === true);
  readonly #firstApplied = Promise.withResolvers<void>();
  #settings: OverlaySettings | undefined;
  #nodes: readonly OverlayNode[] = [];
  #state: OverlayState | undefined;
  #machine: Machine | undefined;
  /** Undefined while the node has no tunnels. */
  #topology: Topology | undefined;
  #isOpen = false;
  #isRemoved = false;
  #isShared = false;
  #due = new Set<Work>(['machine']);
  #reported = '';
  #logged: ReadonlySet<string> = new Set();
  #keyTimer: Disposable | undefined;

  constructor(options: OverlayOptions) {
    const { commands, nft, scope, dataDir, world, log } = options;
    this.#options = options;
    this.#names = overlayNames(scope);
    this.#file = new OverlayStateFile(dataDir);
    this.#kernel = new OverlayKernel({ commands, nft, names: this.#names });
    this.#firewall = new FirewallOpenings(commands, overlayOpenings(this.#names), { world, log });
    this.#tunnels = new WorkStatus('tunnels', { world });
    this.#loop = new RetryLoop('overlay', () => this.#reconcile(), { world, log, defers: true });
    this.#prober = new PathProber({
      world,
      linkOf: (path) => {
        const link = linkOfPath(path, this.#state?.relaySlots ?? []);
        return link === 'plain' || (link !== undefined && this.#kernel.devices.present.has(link)) ? link : undefined;
      },
      deviceMtu: (link) => deviceMtu(link, this.#machine?.underlayMtu ?? 1500),
      isBusy: (peer) => (this.#kernel.observations('mesh').get(peer)?.receivedBytesPerSecond ?? 0) > busyBytesPerSecond,
      endpointFor: (type, peer) => this.#endpoints.toSend(type, peer),
      onEndpoint: (type, peer, endpoint) => {
        if (this.#endpoints.received(type, peer, endpoint)) this.#loop.request();
      },
      onChoice: (peer) => {
        log.info({ peer, ...this.#prober.choice(peer) }, 'the path to a node has changed');
        this.#loop.request();
      },
      onTunnelUp: () => this.#request('devices'),
      onLinkLost: () => this.#request('devices'),
      onReach: options.onReach,
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#loop[Symbol.asyncDispose]();
    this.#keyTimer?.[Symbol.dispose]();
    this.#prober[Symbol.dispose]();
    await this.#firewall[Symbol.asyncDispose]();
  }

  get firstApplied(): Promise<void> {
    return this.#firstApplied.promise;
  }

  /** Call once the node's bridge has its address. */
  open(): void {
    this.#isOpen = true;
    this.#loop.request();
  }

  /** Takes the overlay section. It is empty if the server is too old, and the kernel is then left as it is. */
  configure(entries: SectionEntries<OverlaySettings | OverlayNode>): void {
    this.#settings = entries.get('settings') as OverlaySettings | undefined;
    if (this.#settings === undefined) this.#firstApplied.resolve();
    this.#nodes = [...entries]
      .flatMap(([key, entry]) => (key.startsWith('node/') ? [entry as OverlayNode] : []))
      .sort(olderFirst);
    // Nodes that share a namespace have no tunnels, so other nodes do not concern them.
    if (!this.#isShared) this.#request('machine');
    this.#keyTimer ??= this.#options.world.timers.after(keyDelayMs, () => {
      this.#keyTimer = undefined;
      this.#request('keys');
    });
  }

  /** Restores what other programs have removed, and tries other endpoints. Call every few seconds. */
  verify(tables: KernelTables, changes: NetworkChanges): void {
    const topology = this.#topology;
    if (topology === undefined) return;
    if (!tables.has(this.#names.nftTable)) this.#kernel.forgetRuleset();
    const isSilent = ({ name, paths }: Topology['self']) =>
      paths.some((path) => path !== 'plain' && path !== 'vxlan' && !this.#isUp(name, path));
    if (changes.has('routing')) this.#due.add('routing');
    if (topology.peers.length > fastPeersMax || topology.peers.some(isSilent)) this.#due.add('peers');
    if (this.#keyTimer === undefined) this.#due.add('keys');
    this.#loop.request();
  }

  /** Like `verify`, but also picks up changes of the machine. */
  verifyAll(changes: NetworkChanges): void {
    const hasTunnels = this.#topology !== undefined;
    if (changes.has('routing') || (hasTunnels && this.#machine?.hasWg === false)) this.#request('machine', 'devices');
    // Changes of WireGuard's settings cause no events.
    else if (hasTunnels) this.#request('peers');
  }

  restoreFirewall(): void {
    this.#firewall.restore();
  }

  status(): Omit<AgentNetworkStatus, 'addresses'> {
    const topology = this.#topology;
    const { wireGuard } = this.#kernel.devices;
    const plainPeers = new Set(this.#state?.plainPeers);
    const peers =
      topology?.peers.map((peer) => peerStatus(peer, { self: topology.self, plainPeers, prober: this.#prober })) ??
      this.#nodes
        .filter(({ name }) => name !== this.#options.scope.nodeName)
        .map(({ name }) => ({ node: name, path: 'plain', encrypted: false }) as const);
    const problems = [...this.#problems(), this.#loop.status.problem ?? []].flat();
    return { ...(wireGuard === undefined ? {} : { wireGuard }), problems, peers };
  }

  #request(...work: readonly Work[]): void {
    for (const each of work) this.#due.add(each);
    this.#loop.request();
  }

  #isUp(peer: string, path: PathId): boolean {
    return this.#prober.measurement(peer, path)?.isUp === true;
  }

  async #reconcile(): Promise<void> {
    const settings = this.#settings;
    if (!this.#isOpen || settings === undefined) return;
    const due = this.#due;
    this.#due = new Set();
    try {
      this.#state ??= await this.#loadState();
      if (due.has('machine') || this.#machine === undefined) this.#machine = await this.#inspectMachine();
      const machine = this.#machine;
      if (due.has('machine')) this.#updateTopology(settings, machine);
      if (due.has('keys')) await this.#rotateKeys(settings);
      if (this.#topology === undefined) await this.#remove();
      else await this.#apply(this.#topology, machine, due);
      await this.#file.save(this.#state);
      this.#report(machine);
      this.#firstApplied.resolve();
    } catch (error) {
      for (const each of due) this.#due.add(each);
      throw error;
    }
    const problems = this.#problems();
    for (const problem of problems) if (!this.#logged.has(problem)) this.#options.log.warn({}, problem);
    this.#logged = new Set(problems);
    const failures = problems.filter((problem) => !this.#topology?.problems.includes(problem));
    if (failures.length === 0) this.#tunnels.succeeded();
    else this.#tunnels.failed(failures.join('; '));
  }

  #update(change: (state: OverlayState) => Partial<OverlayState>): OverlayState {
    if (this.#state === undefined) throw new Error('the overlay state was used before it was loaded');
    this.#state = { ...this.#state, ...change(this.#state) };
    return this.#state;
  }

  async #loadState(): Promise<OverlayState> {
    const { world, log, hadPods } = this.#options;
    const loaded = await this.#file.load();
    if (typeof loaded === 'object') return loaded;
    if (loaded === 'damaged') log.warn({ path: this.#file.path }, 'the overlay state is damaged; creating new keys');
    // Pods without a state file were started by a release without the overlay.
    return newOverlayState(world.clock.wallMs(), loaded === 'missing' && hadPods);
  }

  async #inspectMachine(): Promise<Machine> {
    const { commands, nodeIp } = this.#options;
    const addresses = await hostAddresses(commands);
    const device = addresses.deviceOf(nodeIp);
    const mtu = device === undefined ? '' : await readFile(`/sys/class/net/${device}/mtu`, 'utf8').catch(() => '');
    const hasWg = await commands.require(['wg'], 'wireguard-tools').then(
      () => true,
      () => false,
    );
    return { addresses, underlayMtu: Number(mtu) || (await hostMtu()), hasWg };
  }

  #updateTopology({ overlay, relays }: OverlaySettings, { addresses }: Machine): void {
    const { scope, clusterCidr, nodeIp } = this.#options;
    const topology = overlayTopology({ nodeName: scope.nodeName, nodes: this.#nodes, relays, clusterCidr });
    const hasLocalPeer = topology?.peers.some(({ gateway }) => addresses.isOwn(gateway)) === true;
    this.#isShared = hasLocalPeer || addresses.isCreatedByBerth(nodeIp);
    if (overlay === 'off') this.#update(() => ({ usedPlainRoutes: true }));
    this.#topology = undefined;
    if (topology === undefined || overlay !== 'on' || this.#isShared) return;
    if (topology.peers.length > 0) this.#topology = topology;
    const plainPeers = new Set(this.#state?.plainPeers);
    const { choices } = this.#update(({ usedPlainRoutes, relaySlots }) => ({
      usedPlainRoutes: false,
      plainPeers: topology.peers
        .filter(({ name, unmanagedReason }) => usedPlainRoutes || unmanagedReason !== undefined || plainPeers.has(name))
        .map(({ name }) => name),
      relaySlots: assignRelaySlots(relaySlots, topology),
    }));
    this.#prober.setPeers(topology.peers, choices);
  }

  async #rotateKeys({ mayRotateKeys }: OverlaySettings): Promise<void> {
    const { scope, world } = this.#options;
    const own = this.#nodes.find(({ name }) => name === scope.nodeName);
    const input = {
      published: own?.facts?.keys,
      rotationRequest: own?.rotationRequest ?? '',
      mayRotateKeys,
      newKeyPair,
    };
    await this.#file.save(
      this.#update(({ keys }) => ({ keys: rotatedKeys(keys, { ...input, nowMs: world.clock.wallMs() }) })),
    );
  }

  async #remove(): Promise<void> {
    if (this.#isRemoved) return;
    this.#prober[Symbol.dispose]();
    this.#prober.track(undefined);
    await this.#kernel.remove();
    this.#firewall.set('closed');
    this.#update(() => ({ choices: {}, plainPeers: [] }));
    this.#isRemoved = true;
  }

  async #apply(topology: Topology, { addresses, underlayMtu }: Machine, due: ReadonlySet<Work>): Promise<void> {
    const { scope, nodeIp, clusterCidr, world } = this.#options;
    const { peers, self } = topology;
    this.#isRemoved = false;
    this.#firewall.set('open');
    const choices = new Map(peers.map(({ name }) => [name, this.#prober.choice(name)]));
    const hasSettled = (name: string): boolean => {
      const path = choices.get(name)?.path;
      return path !== undefined && (this.#prober.measurement(name, path)?.upMs ?? 0) >= plainRouteGraceMs;
    };
    const { keys, relaySlots, plainPeers, endpoints } = this.#update((state) => ({
      plainPeers: state.plainPeers.filter((name) => !hasSettled(name)),
      choices: Object.fromEntries(
        [...choices].flatMap(([name, choice]) => (choice === undefined ? [] : [[name, choice]])),
      ),
    }));
    this.#prober.track(topology, new Set(plainPeers));
    const plan = kernelPlan({
      names: this.#names,
      bridge: bridgeName(scope),
      clusterCidr: formatCidr(clusterCidr),
      topology,
      underlayMtu,
      ownsAddress: addresses.isOwn(nodeIp),
      keys,
      relaySlots,
      plainPeers: new Set(plainPeers),
      choiceOf: (name) => choices.get(name),
      publicEndpointOf: (name) => this.#endpoints.publicEndpointOf(name),
    });
    const inspects = new Set((['routing', 'peers', 'devices'] as const).filter((each) => due.has(each)));
    await this.#kernel.apply(plan, { nowMs: world.clock.monotonicMs(), endpoints, inspects });
    // Only now can a probe or a reply take the path that it names.
    await this.#prober.listen(self.gateway);
    this.#update(({ isBehindNat }) => ({
      endpoints: this.#endpoints.update(this.#kernel, peers, (name) => this.#isUp(name, 'wireguard'), endpoints),
      isBehindNat: this.#endpoints.isBehindNat ?? isBehindNat,
    }));
  }

  #report({ addresses, hasWg }: Machine): void {
    const { keys, isBehindNat } = this.#update(() => ({}));
    const facts: NodeNetworkFacts = {
      ...(hasWg && !this.#isShared ? { keys: reportedKeys(keys) } : {}),
      isBehindNat,
      sharesNetwork: this.#isShared,
      subnets: addresses.subnets.slice(0, nodeSubnetsMax),
    };
    const text = JSON.stringify(facts);
    if (text !== this.#reported) this.#options.report(facts);
    this.#reported = text;
  }

  #problems(): readonly string[] {
    const topology = this.#topology;
    if (topology === undefined) return [];
    const needsWg = topology.peers.some(
      ({ isSameSite, unmanagedReason }) => !isSameSite && unmanagedReason === undefined,
    );
    const missing = needsWg && this.#machine?.hasWg === false ? [missingProgram] : [];
    return [...missing, ...topology.problems, ...this.#kernel.devices.problems];
  }
}

function olderFirst(left: OverlayNode, right: OverlayNode): number {
  if (left.createdAt === undefined || right.createdAt === undefined) return 0;
  return (left.createdAt === right.createdAt ? left.name < right.name : left.createdAt < right.createdAt) ? -1 : 1;
}
