import { isIpv4 } from './ip-address.ts';

/** A block of IPv4 addresses; `base` has no bits set beyond the prefix. */
export interface Cidr {
  readonly base: number;
  readonly prefix: number;
}

/** An address as a number in [0, 2^32). Throws a RangeError on anything but four decimal parts without leading zeros. */
export function parseIpv4(text: string): number {
  if (!isIpv4(text)) throw new RangeError(`expected an IPv4 address such as 10.0.0.1, got ${JSON.stringify(text)}`);
  return text.split('.').reduce((value, part) => value * 256 + Number(part), 0);
}

export function formatIpv4(value: number): string {
  return [24, 16, 8, 0].map((shift) => Math.floor(value / 2 ** shift) % 256).join('.');
}

/** Throws a RangeError on anything but `address/prefix` with the address at the beginning of the block. */
export function parseCidr(text: string): Cidr {
  const [address = '', prefixText = '', ...rest] = text.split('/');
  const prefix = Number(prefixText);
  const isWhole = rest.length === 0 && /^\d{1,2}$/.test(prefixText) && prefix <= 32;
  if (!isWhole) throw new RangeError(`expected a CIDR such as 10.244.1.0/24, got ${JSON.stringify(text)}`);
  const base = parseIpv4(address);
  if (base % 2 ** (32 - prefix) !== 0) {
    throw new RangeError(`the CIDR ${text} must begin at ${formatIpv4(base - (base % 2 ** (32 - prefix)))}`);
  }
  return { base, prefix };
}

export function formatCidr({ base, prefix }: Cidr): string {
  return `${formatIpv4(base)}/${prefix}`;
}

export function cidrSize({ prefix }: Cidr): number {
  return 2 ** (32 - prefix);
}

export function cidrContains(cidr: Cidr, address: number): boolean {
  return address >= cidr.base && address < cidr.base + cidrSize(cidr);
}

/** The CIDR of length `prefix` that contains an address. */
export function cidrOf(address: number, prefix: number): Cidr {
  const size = 2 ** (32 - prefix);
  return { base: address - (address % size), prefix };
}
