import type { RemoteInfo, Socket } from 'node:dgram';
import { onSharedTick, type World } from '@berth/world';
import type { MeasuredReach } from '../network/endpoint-choice.ts';
import { bindUdp } from '../network/udp-socket.ts';
import { MachineProbes } from './machine-probes.ts';
import { MtuSearch } from './mtu-search.ts';
import { type Link, links, overlayPorts, probePort } from './overlay-names.ts';
import type { PathId, Peer, Topology } from './overlay-topology.ts';
import { tickMs } from './path-health.ts';
import { PathSelector } from './path-selector.ts';
import { decodeProbe, encodeProbe, type ProbeMessage } from './probe-message.ts';
import { fastPeersMax, ReachTracker } from './reach-tracker.ts';

const mtuCheckTicks = 15_000 / tickMs;

/** The path that a node uses to a peer. */
export interface PathChoice {
  readonly path: PathId;
  /** Absent for plain routes. */
  readonly mtu?: number;
}

export interface PathMeasurement {
  readonly isUp: boolean;
  readonly upMs: number;
  readonly roundTripMs: number | undefined;
  readonly lossRatio: number;
}

export interface PathProberOptions {
  readonly world: World;
  /** The link of a path; undefined while its device does not exist. */
  readonly linkOf: (path: PathId) => Link | undefined;
  readonly deviceMtu: (link: Link) => number;
  /** Whether pods exchange traffic with the peer, so that a failure must be detected quickly. */
  readonly isBusy: (peer: string) => boolean;
  /** The endpoint to put into a probe for the peer. */
  readonly endpointFor: (type: ProbeMessage['type'], peer: string) => string;
  readonly onEndpoint: (type: ProbeMessage['type'], peer: string, endpoint: string) => void;
  /** Called when a peer's path or its MTU has changed. */
  readonly onChoice: (peer: string) => void;
  /** Called when a direct tunnel starts to answer. */
  readonly onTunnelUp: () => void;
  /** Called when a probe finds no route, which means that a device has disappeared. */
  readonly onLinkLost: () => void;
  /** Called when the unreachable nodes or the ranking of the zones have changed. */
  readonly onReach: (measured: MeasuredReach) => void;
}

interface ProbedPeer {
  peer: Peer;
  readonly selector: PathSelector;
  readonly phase: number;
  /** For the path in use. */
  mtu: MtuSearch | undefined;
}

/** Probes all paths to all peers from the bridge's address, answers the peers' probes, and chooses the paths. */
export class PathProber implements Disposable {
  readonly #options: PathProberOptions;
  readonly #sockets = new Map<Link, Socket>();
  readonly #machines = new MachineProbes();
  readonly #reach: ReachTracker;
  #gateway = '';
  #peers = new Map<string, ProbedPeer>();
  #byGateway = new Map<string, ProbedPeer>();
  #timer: Disposable | undefined;
  #tick = 0;
  #sequence: number;

  constructor(options: PathProberOptions) {
    this.#options = options;
    this.#sequence = options.world.random.integer(2 ** 30);
    this.#reach = new ReachTracker({
      probe: (name) => this.#probeReach(name),
      probeOnce: (name) => this.#probeOnce(name),
      probeMachine: (name) => {
        const to = this.#peers.get(name)?.peer.gateway;
        if (to !== undefined) this.#machines.send(this.#gateway, to, () => this.#reach.machineAnswered(name));
      },
      onChange: options.onReach,
    });
  }

  /** Starts probing. If it rejects, call it again. */
  async listen(gateway: string): Promise<void> {
    this.#gateway = gateway;
    for (const link of links) {
      if (this.#sockets.has(link)) continue;
      this.#sockets.set(link, await bindUdp(gateway, probePort(link), (text, from) => this.#receive(text, from)));
    }
    this.#timer ??= onSharedTick(this.#options.world.timers, tickMs, () => this.#probe());
  }

  /** Stops probing and forgets the peers. `listen` starts again. */
  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
    for (const socket of this.#sockets.values()) socket.close();
    this.#sockets.clear();
    this.#machines[Symbol.dispose]();
    this.setPeers([], {});
  }

  /** Sets the peers whose reachability is reported. `plainPeers` have a route that probes do not test. */
  track(topology: Topology | undefined, plainPeers: ReadonlySet<string> = new Set()): void {
    const { self = { name: '', zone: '' }, peers = [] } = topology ?? {};
    this.#reach.setPeers(
      self,
      peers.map(({ name, zone }) => ({ name, zone, isProbed: !plainPeers.has(name) })),
    );
  }

  /** `earlier` has the choices of an earlier process. They apply to peers that are new to this one. */
  setPeers(peers: readonly Peer[], earlier: Readonly<Record<string, PathChoice>>): void {
    const next = peers.map((peer, phase): ProbedPeer => {
      const known = this.#peers.get(peer.name);
      const restored = known === undefined && Object.hasOwn(earlier, peer.name) ? earlier[peer.name] : undefined;
      const probed = known ?? { peer, selector: new PathSelector(restored?.path), phase, mtu: undefined };
      const before = probed.selector.current;
      probed.peer = peer;
      probed.selector.allow(peer.paths, this.#tick);
      if (known === undefined || probed.selector.current !== before) this.#restartMtuSearch(probed, restored?.mtu);
      return probed;
    });
    this.#peers = new Map(next.map((probed) => [probed.peer.name, probed]));
    this.#byGateway = new Map(next.map((probed) => [probed.peer.gateway, probed]));
  }

  choice(name: string): PathChoice | undefined {
    const probed = this.#peers.get(name);
    const path = probed?.selector.current;
    if (path === undefined) return undefined;
    return probed?.mtu === undefined ? { path } : { path, mtu: probed.mtu.mtu };
  }

  measurement(name: string, path: PathId): PathMeasurement | undefined {
    const health = this.#peers.get(name)?.selector.health(path);
    if (health === undefined) return undefined;
    const { isUp, roundTripMs, upSinceTick = this.#tick } = health;
    return { isUp, upMs: (this.#tick - upSinceTick) * tickMs, roundTripMs, lossRatio: health.lossRatio(this.#tick) };
  }

  #probe(): void {
    this.#tick += 1;
    const idleSlowdown = Math.ceil(this.#peers.size / fastPeersMax);
    const asked = new Set<string>();
    for (const probed of this.#peers.values()) {
      const { peer, selector, phase } = probed;
      const slowdown = this.#options.isBusy(peer.name) ? 1 : idleSlowdown;
      for (const path of selector.due(this.#tick, slowdown, phase)) {
        this.#request(probed, path);
        if (path === (selector.current ?? path)) asked.add(peer.name);
      }
      this.#select(probed);
      if ((this.#tick + phase) % (mtuCheckTicks * slowdown) === 0) probed.mtu?.check();
      this.#probeMtu(probed);
    }
    this.#reach.tick(asked);
  }

  #probeReach(name: string): void {
    const probed = this.#peers.get(name);
    if (probed === undefined) return;
    const { peer, selector } = probed;
    const isUp = selector.health(selector.current)?.isUp === true;
    for (const path of peer.paths) {
      const isAsked = selector.health(path)?.sentTick === this.#tick;
      if (!isAsked && (!isUp || path === selector.current)) this.#request(probed, path);
    }
  }

  /** The path's health does not record it, so its loss starts no search for another path. */
  #probeOnce(name: string): void {
    const { peer, selector } = this.#peers.get(name) ?? {};
    if (peer === undefined || selector?.current === undefined) return;
    this.#send(peer, { type: 'request', path: selector.current, sequence: 0, size: 0, endpoint: '' });
  }

  #request({ peer, selector }: ProbedPeer, path: PathId): void {
    const { world, endpointFor } = this.#options;
    this.#sequence += 1;
    const sequence = this.#sequence;
    selector.health(path)?.sent(sequence, this.#tick, world.clock.monotonicMs());
    this.#send(peer, { type: 'request', path, sequence, size: 0, endpoint: endpointFor('request', peer.name) });
  }

  #probeMtu({ peer, selector, mtu: search }: ProbedPeer): void {
    const path = selector.current;
    const health = selector.health(path);
    // The search pauses while small probes are lost too.
    if (search === undefined || path === undefined || health?.isUp !== true || health.misses > 2) return;
    const before = search.mtu;
    for (const size of search.due()) this.#send(peer, { type: 'request', path, sequence: 0, size, endpoint: '' });
    if (search.mtu !== before) this.#options.onChoice(peer.name);
  }

  #select(probed: ProbedPeer): void {
    if (!probed.selector.select(this.#tick)) return;
    this.#restartMtuSearch(probed, probed.mtu?.mtu);
    this.#options.onChoice(probed.peer.name);
  }

  #restartMtuSearch(probed: ProbedPeer, known: number | undefined): void {
    const path = probed.selector.current;
    const isTunnel = path !== undefined && path !== 'plain';
    probed.mtu = isTunnel ? new MtuSearch(this.#options.deviceMtu(path === 'vxlan' ? path : 'mesh'), known) : undefined;
    probed.mtu?.check();
  }

  #send({ gateway }: Peer, message: ProbeMessage, replyPort?: number): void {
    const link = this.#options.linkOf(message.path);
    if (link === undefined) return;
    // The receiver's reverse-path filter needs a device behind the port, and its relay links may differ from ours.
    const port = replyPort ?? probePort(link === 'plain' || link === 'vxlan' ? link : 'mesh');
    this.#sockets.get(link)?.send(encodeProbe(message), port, gateway, (error) => {
      const isUnrouted = (error as NodeJS.ErrnoException | null)?.code === 'EHOSTUNREACH';
      if (isUnrouted && link !== 'plain') this.#options.onLinkLost();
    });
  }

  #receive(text: string, from: RemoteInfo): void {
    const probed = this.#byGateway.get(from.address);
    const isProbePort = from.port >= overlayPorts.firstProbe && from.port <= overlayPorts.lastProbe;
    const message = probed !== undefined && isProbePort ? decodeProbe(text) : undefined;
    const health = probed?.selector.health(message?.path);
    if (probed === undefined || message === undefined || health === undefined) return;
    const { world, endpointFor, onEndpoint, onChoice, onTunnelUp } = this.#options;
    const { type, path, sequence, size, endpoint } = message;
    const { peer, selector, mtu: search } = probed;
    if (endpoint !== '') onEndpoint(type, peer.name, endpoint);
    if (type === 'request') {
      this.#send(peer, { ...message, type: 'reply', endpoint: endpointFor('reply', peer.name) }, from.port);
    } else if (size === 0 && sequence === 0) {
      this.#reach.answered(peer.name, undefined);
    } else if (size === 0) {
      const wasUp = health.isUp;
      const roundTripMs = health.answered(sequence, this.#tick, world.clock.monotonicMs());
      if (roundTripMs !== undefined)
        this.#reach.answered(peer.name, path === selector.current ? roundTripMs : undefined);
      if (!wasUp && path === 'wireguard') onTunnelUp();
      this.#select(probed);
    } else if (search !== undefined && path === selector.current) {
      const before = search.mtu;
      search.answered(size);
      if (search.mtu !== before) onChoice(peer.name);
    }
  }
}
