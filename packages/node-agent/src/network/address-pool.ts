import { type Cidr, cidrSize, formatIpv4, parseIpv4 } from '@berth/api';

/** The first address of a node's range belongs to its bridge, which is the pods' gateway and DNS server. */
export function gatewayOf(range: Cidr): string {
  return formatIpv4(range.base + 1);
}

/**
 * Allocates a node's pod addresses. Addresses in use are read from sandbox labels, so they cannot leak. Only
 * reservations without a sandbox are kept in memory.
 */
export class AddressPool {
  readonly #range: Cidr;
  readonly #inUse: () => Iterable<string>;
  readonly #reserved = new Set<number>();
  #last: number;

  constructor(range: Cidr, inUse: () => Iterable<string>) {
    this.#range = range;
    this.#inUse = inUse;
    this.#last = range.base + 1;
  }

  /**
   * Allocates round-robin, so that a released address is reused as late as possible. Returns undefined if the range is
   * exhausted. The network, gateway and broadcast addresses and that of the ingress proxy are never allocated.
   */
  reserve(): string | undefined {
    const taken = new Set([...this.#inUse()].filter((text) => text !== '').map(parseIpv4));
    const first = this.#range.base + 2;
    const count = cidrSize(this.#range) - 4;
    for (let step = 1; step <= count; step += 1) {
      const candidate = first + ((this.#last - first + step + count) % count);
      if (taken.has(candidate) || this.#reserved.has(candidate)) continue;
      this.#reserved.add(candidate);
      this.#last = candidate;
      return formatIpv4(candidate);
    }
    return undefined;
  }

  release(address: string): void {
    this.#reserved.delete(parseIpv4(address));
  }
}
