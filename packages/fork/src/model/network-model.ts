import { regionLabel } from '@berth/api';
import type { AgentNetworkStatus, PeerStatus } from '@berth/api/overlay';
import type { ModelledNetwork } from '@berth/control-plane';
import type { ModelledNode } from './modelled-node.ts';
import type { NodeModel } from './node-model.ts';
import type { ServerModel } from './server-model.ts';

/** The overlay of modelled nodes. Paths follow the power of the nodes and the cut links; latencies are invented. */
export class NetworkModel implements ModelledNetwork {
  readonly #model: Pick<NodeModel, 'nodes'>;
  readonly #links: Pick<ServerModel, 'isLinked'>;

  constructor(model: Pick<NodeModel, 'nodes'>, links: Pick<ServerModel, 'isLinked'>) {
    this.#model = model;
    this.#links = links;
  }

  relays(): readonly string[] {
    return this.#relays().map(({ name }) => name);
  }

  isConnected(name: string): boolean {
    return this.#model.nodes.get(name)?.isConnected === true;
  }

  statusOf(name: string): AgentNetworkStatus {
    const self = this.#model.nodes.get(name);
    if (self === undefined) return { problems: [], addresses: [], peers: [] };
    const relays = this.#relays();
    const others = this.#model.nodes.values().filter((node) => node !== self);
    return { problems: [], addresses: [], peers: [...others.map((peer) => this.#path(self, peer, relays))] };
  }

  /** As in a real cluster: two ready nodes, in different zones if possible, and none for fewer than three nodes. */
  #relays(): readonly ModelledNode[] {
    const [first, ...rest] = this.#model.nodes.values().filter(({ isConnected }) => isConnected);
    if (first === undefined || this.#model.nodes.size < 3) return [];
    const second = rest.find(({ zone }) => zone !== first.zone) ?? rest[0];
    return second === undefined ? [first] : [first, second];
  }

  #path(from: ModelledNode, to: ModelledNode, relays: readonly ModelledNode[]): PeerStatus {
    const isLinked = (a: ModelledNode, b: ModelledNode): boolean => this.#links.isLinked(a.zone, b.zone);
    const encrypted = from.zone !== to.zone;
    const direct = { node: to.name, path: encrypted ? 'wireguard' : 'plain', encrypted } as const;
    const down = (note: string): PeerStatus => ({ ...direct, reachable: false, lossRatio: 1, note });
    if (to.power !== 'on') return down(`no path answers: ${to.name} is ${to.power === 'off' ? 'off' : 'frozen'}`);
    if (isLinked(from, to)) return { ...direct, ...answered(latencyMs(from, to)) };
    const relay = relays.find((each) => isLinked(from, each) && isLinked(each, to));
    if (relay === undefined) return down('no path answers: the link is cut, and no relay reaches both sites');
    return { ...direct, path: 'relay', relay: relay.name, ...answered(latencyMs(from, relay) + latencyMs(relay, to)) };
  }
}

function answered(ms: number): Pick<PeerStatus, 'lossRatio' | 'reachable' | 'roundTripMs'> {
  return { reachable: true, roundTripMs: Number(ms.toFixed(2)), lossRatio: 0 };
}

/** 0.2 ms within a zone, 1 to 5 ms within a region, and 20 to 100 ms more between regions. */
function latencyMs(from: ModelledNode, to: ModelledNode): number {
  if (from.zone === to.zone) return 0.2;
  const [here = '', there = ''] = [from, to].map(({ node }) => node.metadata.labels?.[regionLabel]);
  return 1 + 4 * distance(from.zone, to.zone) + (here === there ? 0 : 20 + 80 * distance(here, there));
}

/** From 0 to 1. Each name has a fixed place on a line, so that a detour is never shorter than the direct path. */
function distance(a: string, b: string): number {
  return Math.abs(placeOf(a) - placeOf(b));
}

function placeOf(name: string): number {
  let hash = 0;
  for (let index = 0; index < name.length; index++) hash = Math.imul(hash + name.charCodeAt(index), 0x9e37_79b1);
  return (hash >>> 0) / 2 ** 32;
}
