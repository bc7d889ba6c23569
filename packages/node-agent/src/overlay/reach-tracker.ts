import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { type MeasuredReach, nothingMeasured } from '../network/endpoint-choice.ts';
import { tickMs } from './path-health.ts';
import { ZoneRanking } from './zone-ranking.ts';

/** With more peers than this, idle peers are probed less often, so that the rate of probes stays about the same. */
export const fastPeersMax = 8;
const secondTicks = 1000 / tickMs;
/** A node is unreachable after this many probes in a row without a reply. A change of the path takes fewer. */
const missesMax = 8;
/** So many nodes of each other zone are probed every second, and as many of its unreachable ones. */
const sampledNodes = 2;
/** So many nodes of a zone must have failed before its other nodes count as unreachable too. */
const zoneFailuresMin = 6;
/** When a node returns, the unreachable nodes of its zone are all probed for this long: their tunnels may need a handshake. */
const recoveryTicks = 15 * secondTicks;
/** For this long, a reply of the machine stands in for that of an agent that is restarting or busy. */
const agentAbsenceTicks = 60 * secondTicks;

export interface TrackedPeer {
  readonly name: string;
  /** Empty if the node has no zone. */
  readonly zone: string;
  /** False if its traffic takes a route that probes do not test. Such a node is never unreachable. */
  readonly isProbed: boolean;
}

export interface ReachTrackerOptions {
  /** Sends a probe to the node's agent. Report the reply with `answered`. */
  readonly probe: (name: string) => void;
  /** Like `probe`, but a missing reply must cause no further probes, because whole zones are asked at once. */
  readonly probeOnce: (name: string) => void;
  /** Asks the node's kernel for a reply. Report it with `machineAnswered`. */
  readonly probeMachine: (name: string) => void;
  readonly onChange: (measured: MeasuredReach) => void;
}

interface NodeState {
  readonly name: string;
  /** Differs between observers, so that they sample different nodes, and not the neighbours in one rack. */
  readonly order: number;
  zone: string;
  misses: number;
  answeredTick: number;
  agentAbsentSinceTick: number | undefined;
  isUnreachable: boolean;
}

interface ZoneState {
  readonly nodes: readonly NodeState[];
  /** False for the own zone and for nodes without a zone, which are judged one by one. */
  readonly isRemote: boolean;
  readonly hasUnprobedNodes: boolean;
  answeredTick: number;
  recoversUntilTick: number;
}

/**
 * Decides which nodes and zones this node cannot reach. It has no clock and counts unanswered probes, so a stall of
 * the agent itself costs each peer at most one miss.
 */
export class ReachTracker {
  readonly #options: ReachTrackerOptions;
  readonly #ranking = new ZoneRanking();
  #nodes = new Map<string, NodeState>();
  #zones = new Map<string, ZoneState>();
  #measured = nothingMeasured;
  #isDirty = false;
  #tick = 0;

  constructor(options: ReachTrackerOptions) {
    this.#options = options;
  }

  setPeers(self: Pick<TrackedPeer, 'name' | 'zone'>, peers: readonly TrackedPeer[]): void {
    const nodes = peers
      .filter(({ isProbed }) => isProbed)
      .map(({ name, zone }) => Object.assign(this.#nodes.get(name) ?? this.#newNode(self.name, name), { zone }))
      .sort((a, b) => a.order - b.order);
    const unprobed = new Set(peers.filter(({ isProbed }) => !isProbed).map(({ zone }) => zone));
    const zones = [...Map.groupBy(nodes, ({ zone }) => zone)].map(([name, members]): [string, ZoneState] => {
      const { answeredTick = this.#tick, recoversUntilTick = 0 } = this.#zones.get(name) ?? {};
      const facts = { isRemote: name !== '' && name !== self.zone, hasUnprobedNodes: unprobed.has(name) };
      return [name, { ...facts, nodes: members, answeredTick, recoversUntilTick }];
    });
    this.#nodes = new Map(nodes.map((node) => [node.name, node]));
    this.#zones = new Map(zones);
    this.#ranking.keep(new Set(zones.filter(([, { isRemote }]) => isRemote).map(([name]) => name)));
    this.#ranking.update(this.#tick);
    this.#publish();
  }

  /** Call every `tickMs`. `probed` has the nodes that the caller has probed in this tick for its own purposes. */
  tick(probed: ReadonlySet<string>): void {
    this.#tick += 1;
    for (const zone of this.#zones.values()) {
      this.#judge(zone);
      this.#probeReachable(zone, probed);
      if (this.#tick % secondTicks === 0) this.#probeUnreachable(zone, probed);
    }
    if (this.#tick % secondTicks === 0) this.#ranking.update(this.#tick);
    if (this.#isDirty || this.#ranking.roundTripsMs !== this.#measured.zoneRoundTripsMs) this.#publish();
  }

  /** `roundTripMs` is undefined if the reply took another path than the traffic does. */
  answered(name: string, roundTripMs: number | undefined): void {
    const node = this.#nodes.get(name);
    if (node === undefined) return;
    node.agentAbsentSinceTick = undefined;
    this.#markReachable(node);
    if (roundTripMs !== undefined && this.#zones.get(node.zone)?.isRemote) this.#ranking.record(node.zone, roundTripMs);
  }

  machineAnswered(name: string): void {
    const node = this.#nodes.get(name);
    if (node === undefined || node.misses === 0) return;
    node.agentAbsentSinceTick ??= this.#tick;
    if (this.#tick - node.agentAbsentSinceTick < agentAbsenceTicks) this.#markReachable(node);
  }

  #newNode(observer: string, name: string): NodeState {
    const order = createHash('sha256').update(`${observer} ${name}`).digest().readUInt32BE();
    const evidence = { misses: 0, answeredTick: this.#tick, agentAbsentSinceTick: undefined, isUnreachable: false };
    return { name, order, zone: '', ...evidence };
  }

  #markReachable(node: NodeState): void {
    const zone = this.#zones.get(node.zone);
    if (zone === undefined) return;
    if (node.isUnreachable) {
      this.#isDirty = true;
      zone.recoversUntilTick = this.#tick + recoveryTicks;
    }
    node.isUnreachable = false;
    node.misses = 0;
    node.answeredTick = this.#tick;
    zone.answeredTick = this.#tick;
  }

  #judge({ nodes, isRemote, answeredTick }: ZoneState): void {
    const hasFailed = ({ misses, isUnreachable }: NodeState): boolean => isUnreachable || misses >= missesMax;
    const isSilent = isRemote && this.#tick - answeredTick >= secondTicks + missesMax;
    const isLost = isSilent && nodes.filter(hasFailed).length >= zoneFailuresMin;
    for (const node of nodes) {
      if (node.isUnreachable || !(isLost || hasFailed(node))) continue;
      node.isUnreachable = true;
      this.#isDirty = true;
    }
  }

  #probeReachable({ nodes, isRemote, answeredTick }: ZoneState, probed: ReadonlySet<string>): void {
    const isSuspect = this.#tick - answeredTick >= secondTicks + 2;
    // Every node gets a second to answer before it is judged with its zone.
    const asksAll = isRemote && this.#tick - answeredTick === missesMax;
    const sampled = isSuspect ? zoneFailuresMin : sampledNodes;
    // The own zone is all that a site has left when it is cut off, so its interval does not grow with the cluster.
    const idleTicks = secondTicks + Math.ceil((isRemote ? this.#nodes.size : nodes.length) / fastPeersMax);
    let position = 0;
    for (const node of nodes) {
      if (node.isUnreachable) continue;
      const intervalTicks = position < sampled ? secondTicks : idleTicks;
      position += 1;
      if (!probed.has(node.name)) {
        if (node.misses === 0 && this.#tick - node.answeredTick < intervalTicks) {
          if (asksAll) this.#options.probeOnce(node.name);
          continue;
        }
        this.#options.probe(node.name);
      }
      node.misses += 1;
      if (node.misses % 3 === 0) this.#options.probeMachine(node.name);
    }
  }

  #probeUnreachable({ nodes, recoversUntilTick }: ZoneState, probed: ReadonlySet<string>): void {
    const unreachable = nodes.filter(({ isUnreachable }) => isUnreachable);
    const shift = (this.#tick / secondTicks) * sampledNodes;
    for (const [index, { name }] of unreachable.entries()) {
      const isDue = this.#tick < recoversUntilTick || (index + shift) % unreachable.length < sampledNodes;
      if (isDue && !probed.has(name)) this.#options.probe(name);
    }
  }

  #publish(): void {
    this.#isDirty = false;
    const isLost = ({ nodes, isRemote, hasUnprobedNodes }: ZoneState): boolean =>
      isRemote && !hasUnprobedNodes && nodes.every(({ isUnreachable }) => isUnreachable);
    const before = this.#measured;
    this.#measured = {
      unreachableNodes: new Set([...this.#nodes].filter(([, node]) => node.isUnreachable).map(([name]) => name)),
      unreachableZones: new Set([...this.#zones].filter(([, zone]) => isLost(zone)).map(([name]) => name)),
      zoneRoundTripsMs: this.#ranking.roundTripsMs,
    };
    if (!isDeepStrictEqual(before, this.#measured)) this.#options.onChange(this.#measured);
  }
}
