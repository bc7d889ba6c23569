import { ipNumberText, parseNetwork } from '@berth/api';

/** HAProxy compares an IPv4 address with IPv6 patterns as an address in `::ffff:0:0/96`. */
const mapped = { value: 0xffffn << 32n, prefix: 96 };

/**
 * Patterns for checked CIDRs, each of which matches only its own family. By itself, HAProxy would let `10.0.0.0/8` match
 * the IPv6 addresses `2002:a00:1::` and `::10.0.0.1`, and `::/0` match every IPv4 address.
 */
export function addressPatterns(ranges: readonly string[]): readonly string[] {
  let widest = mapped.prefix;
  const patterns = ranges.flatMap((range) => {
    if (!range.includes(':')) {
      const [address, prefix = 32] = range.split('/');
      return `::ffff:${address}/${mapped.prefix + Number(prefix)}`;
    }
    const network = parseNetwork(range);
    if (network === undefined || network.prefix >= mapped.prefix) return range;
    if ((network.value ^ mapped.value) >> BigInt(128 - network.prefix) !== 0n) return range;
    widest = Math.min(widest, network.prefix);
    return [];
  });
  // A range that contains the mapped addresses is split into the blocks beside them.
  for (let prefix = widest + 1; prefix <= mapped.prefix; prefix += 1) {
    const hostBits = BigInt(128 - prefix);
    patterns.push(`${ipNumberText({ bits: 128, value: ((mapped.value >> hostBits) ^ 1n) << hostBits })}/${prefix}`);
  }
  return patterns;
}
