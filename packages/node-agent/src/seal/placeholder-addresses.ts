import { crc32 } from 'node:zlib';
import { cidrSize, formatIpv4, parseCidr } from '@berth/api';

/** RFC 2544 reserves it for benchmarks, so no name on the internet has such an address. */
const placeholderRange = '198.18.0.0/15';

/**
 * The address with which a sealed pod's resolver answers an outside name. It depends only on the name, unless another
 * name has it in `namesByAddress`, so it stays the same across restarts of the agent.
 */
export function placeholderOf(name: string, namesByAddress: ReadonlyMap<string, string> = new Map()): string {
  const range = parseCidr(placeholderRange);
  for (let number = crc32(name); ; number += 1) {
    const address = formatIpv4(range.base + (number % cidrSize(range)));
    if ((namesByAddress.get(address) ?? name) === name) return address;
  }
}

/** A pod of a sealed namespace, as the resolver sees it. */
export interface SealedClient {
  readonly namespace: string;
  /** The address at which a refused connection shows this outside name. */
  placeholderFor(name: string): string;
  /** For a name that the pod may reach: opens the seal for its real addresses, and resolves with those that it may use. */
  openerFor?(name: string): ((addresses: readonly string[]) => Promise<readonly string[]>) | undefined;
}
