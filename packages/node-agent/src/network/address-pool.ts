import { type Cidr, cidrSize, formatIpv4, parseIpv4 } from '@berth/api';
import type { PreviousRuns } from '../pod-model/pod-ports.ts';

/** The first address of a node's range belongs to its bridge, which is the pods' gateway and DNS server. */
export function gatewayOf(range: Cidr): string {
  return formatIpv4(range.base + 1);
}

export interface AddressPoolOptions {
  /** Addresses that only their last pod, or a replica of the same service, may get. */
  readonly held?: () => Iterable<string>;
  /** Whether an address belongs to a stack's service. Other pods get it only if the range has no other. */
  readonly isRecorded?: ((address: string) => boolean) | undefined;
  readonly previous?: Pick<PreviousRuns, 'addresses' | 'addressOf' | 'isOffline'> | undefined;
}

/**
 * Allocates a node's pod addresses. Addresses in use are read from sandbox labels, so they cannot leak. Only
 * reservations without a sandbox are kept in memory.
 */
export class AddressPool {
  readonly #first: number;
  readonly #count: number;
  readonly #inUse: () => Iterable<string>;
  readonly #options: AddressPoolOptions;
  readonly #reserved = new Set<number>();
  /** For each address, the number of the last allocation during which it was in use. */
  readonly #lastUse = new Map<number, number>();
  #allocations = 0;

  /** The network, gateway and broadcast addresses and that of the ingress proxy are never allocated. */
  constructor(range: Cidr, inUse: () => Iterable<string>, options: AddressPoolOptions = {}) {
    this.#first = range.base + 2;
    this.#count = cidrSize(range) - 4;
    this.#inUse = inUse;
    this.#options = options;
    for (const address of numbersOf(inUse())) this.#lastUse.set(address, 0);
  }

  /**
   * Gives a pod its previous address, or the first free one of `ofService`, or else the one that has been free the
   * longest, because other nodes may still list a released address. Returns undefined if the range is exhausted.
   */
  reserve(uid = '', ofService: readonly string[] = []): string | undefined {
    const taken = numbersOf(this.#inUse()).union(this.#reserved);
    const address = this.#previous(uid, taken) ?? this.#unused(taken, ofService);
    if (address === undefined) return undefined;
    this.#allocations += 1;
    for (const each of [...taken, address]) this.#lastUse.set(each, this.#allocations);
    this.#reserved.add(address);
    return formatIpv4(address);
  }

  release(address: string): void {
    this.#reserved.delete(parseIpv4(address));
  }

  #previous(uid: string, taken: ReadonlySet<number>): number | undefined {
    const [address = -1] = numbersOf([this.#options.previous?.addressOf(uid) ?? '']);
    return this.#has(address) && !taken.has(address) ? address : undefined;
  }

  #has(address: number): boolean {
    return address >= this.#first && address < this.#first + this.#count;
  }

  #unused(taken: ReadonlySet<number>, ofService: readonly string[]): number | undefined {
    const { held, isRecorded, previous } = this.#options;
    // No other node would learn of a new address, and their rules may give it to another pod.
    if (previous?.isOffline === true) return undefined;
    const ofOthers = taken.union(numbersOf(previous?.addresses() ?? []));
    const kept = ofOthers.union(numbersOf(held?.() ?? []));
    return (
      ofService.map(parseIpv4).find((address) => this.#has(address) && !ofOthers.has(address)) ??
      this.#oldest((address) => !kept.has(address) && isRecorded?.(formatIpv4(address)) !== true) ??
      this.#oldest((address) => !kept.has(address))
    );
  }

  #oldest(isFree: (address: number) => boolean): number | undefined {
    let oldest: { readonly address: number; readonly lastUse: number } | undefined;
    for (let address = this.#first; address < this.#first + this.#count; address += 1) {
      if (!isFree(address)) continue;
      const lastUse = this.#lastUse.get(address);
      if (lastUse === undefined) return address;
      if (oldest === undefined || lastUse < oldest.lastUse) oldest = { address, lastUse };
    }
    return oldest?.address;
  }
}

function numbersOf(addresses: Iterable<string>): Set<number> {
  return new Set([...addresses].filter((text) => text !== '').map(parseIpv4));
}
