import type { OverlayKernel } from './overlay-kernel.ts';
import type { Peer } from './overlay-topology.ts';
import type { ProbeMessage } from './probe-message.ts';

/** What nodes tell each other in probes about the addresses at which their tunnels are seen. It needs no server. */
export class LearnedEndpoints {
  /** Where each peer sees this node. */
  readonly #seenBy = new Map<string, string>();
  /** Where each peer is seen from other sites. */
  readonly #ofPeers = new Map<string, string>();
  /** Where this node sees the peers whose direct tunnels answer. */
  #working = new Map<string, string>();
  #translated: string | undefined;
  readonly #isOwn: (address: string) => boolean;

  constructor(isOwn: (address: string) => boolean) {
    this.#isOwn = isOwn;
  }

  /** Undefined until a peer has reported where it sees this node. */
  get isBehindNat(): boolean | undefined {
    return this.#seenBy.size === 0 ? undefined : this.#translated !== undefined;
  }

  publicEndpointOf(peer: string): string | undefined {
    return this.#ofPeers.get(peer);
  }

  toSend(type: ProbeMessage['type'], peer: string): string {
    return (type === 'request' ? this.#translated : this.#working.get(peer)) ?? '';
  }

  /** Returns whether the endpoint is new. */
  received(type: ProbeMessage['type'], peer: string, endpoint: string): boolean {
    const known = type === 'request' ? this.#ofPeers : this.#seenBy;
    if (known.get(peer) === endpoint) return false;
    // The newest report comes last.
    known.delete(peer);
    known.set(peer, endpoint);
    this.#findTranslated();
    return true;
  }

  /** Reads the devices' endpoints after an apply. Returns those to remember, by `TUNNEL/PEER`. */
  update(
    kernel: Pick<OverlayKernel, 'observations'>,
    peers: readonly Peer[],
    isDirectUp: (peer: string) => boolean,
    remembered: Readonly<Record<string, string>>,
  ): Readonly<Record<string, string>> {
    const names = new Set(peers.map(({ name }) => name));
    for (const known of [this.#seenBy, this.#ofPeers])
      for (const name of known.keys()) if (!names.has(name)) known.delete(name);
    this.#findTranslated();
    this.#working = new Map();
    const result: Record<string, string> = {};
    for (const tunnel of ['mesh', 'transit'] as const)
      for (const name of names) {
        const observed = tunnel === 'transit' || isDirectUp(name) ? kernel.observations(tunnel).get(name) : undefined;
        if (tunnel === 'mesh' && observed?.endpoint !== undefined) this.#working.set(name, observed.endpoint);
        const endpoint = observed?.endpoint ?? remembered[`${tunnel}/${name}`];
        if (endpoint !== undefined) result[`${tunnel}/${name}`] = endpoint;
      }
    return result;
  }

  #findTranslated(): void {
    this.#translated = [...this.#seenBy.values()].findLast((endpoint) => !this.#isOwn(endpoint.split(':')[0] ?? ''));
  }
}
