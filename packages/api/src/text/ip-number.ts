import { checkCidr, isIpv4, isIpv6 } from './ip-address.ts';
import { parseIpv4 } from './ipv4.ts';

/** An address as a number, to be masked and compared. */
export interface IpNumber {
  readonly bits: 32 | 128;
  readonly value: bigint;
}

/** Undefined if the string is not an IP address. */
export function parseIpNumber(text: string): IpNumber | undefined {
  if (isIpv4(text)) return { bits: 32, value: BigInt(parseIpv4(text)) };
  if (!isIpv6(text)) return undefined;
  const [head = '', tail] = text.split('::');
  const before = groups(head);
  const after = tail === undefined ? [] : groups(tail);
  const middle = Array.from({ length: 8 - before.length - after.length }, () => 0n);
  return { bits: 128, value: fromParts([...before, ...middle, ...after], 16n) };
}

/** The canonical form (RFC 5952): lowercase, with the longest run of zeros compressed. */
export function ipNumberText({ bits, value }: IpNumber): string {
  if (bits === 32) return toParts(value, 4, 8n).join('.');
  const written = toParts(value, 8, 16n)
    .map((group) => group.toString(16))
    .join(':');
  const longest = [...written.matchAll(/(?<![^:])0(?::0)+(?![^:])/g)]
    .map(([run]) => run)
    .reduce((best, run) => (run.length > best.length ? run : best), '');
  if (longest === '') return written;
  const at = ` ${written}`.search(new RegExp(`(?<=[ :])${longest}(?![^:])`)) - 1;
  return `${written.slice(0, at).replace(/:$/, '')}::${written.slice(at + longest.length).replace(/^:/, '')}`;
}

/** The first address and prefix length of a network such as `10.0.0.0/8`; undefined if it is invalid. */
export function parseNetwork(text: string): (IpNumber & { readonly prefix: number }) | undefined {
  const slash = text.indexOf('/');
  const [number, length] = [parseIpNumber(text.slice(0, slash)), text.slice(slash + 1)];
  if (number === undefined || checkCidr(text) !== undefined) return undefined;
  const hostBits = BigInt(number.bits - Number(length));
  return { bits: number.bits, value: (number.value >> hostBits) << hostBits, prefix: Number(length) };
}

/** The warning for a valid CIDR whose address has host bits set. */
export function ambiguityOfCidr(text: string): string | undefined {
  const [network, address] = [parseNetwork(text), parseIpNumber(text.split('/')[0] ?? '')];
  if (network === undefined || address === undefined || network.value === address.value) return undefined;
  const meanings = `"${ipNumberText(network)}/${network.prefix}" or "${ipNumberText(address)}/${address.bits}"`;
  return `CIDR value "${text}" is ambiguous in this context (should be ${meanings}?)`;
}

function groups(half: string): readonly bigint[] {
  if (half === '') return [];
  return half.split(':').flatMap((group) => {
    if (!group.includes('.')) return [BigInt(`0x${group}`)];
    const value = fromParts(group.split('.').map(BigInt), 8n);
    return [value >> 16n, value & 0xffffn];
  });
}

function fromParts(parts: readonly bigint[], width: bigint): bigint {
  return parts.reduce((value, part) => (value << width) | part, 0n);
}

function toParts(value: bigint, count: number, width: bigint): readonly bigint[] {
  return Array.from(
    { length: count },
    (_, index) => (value >> (width * BigInt(count - 1 - index))) & ((1n << width) - 1n),
  );
}

/** The canonical form of a global (2000::/3) or unique local (fc00::/7) address; undefined for any other text. */
export function nodeIpv6Address(text: string): string | undefined {
  const number = parseIpNumber(text);
  if (number?.bits !== 128) return undefined;
  return number.value >> 125n === 1n || number.value >> 121n === 0x7en ? ipNumberText(number) : undefined;
}
