import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { parseIpv4 } from '@berth/api';

/** The networks of a local cluster, which are not otherwise in use on this machine. */
export interface ClusterNetworks {
  /** First two octets of all host addresses, e.g. `10.89`. */
  readonly hosts: string;
  readonly podCidr: string;
  readonly serviceCidr: string;
}

/** A block of IPv4 addresses as two numbers. */
export interface Block {
  readonly base: number;
  readonly mask: number;
}

/** The range of second octets to try, starting with the default. */
const octetRanges = {
  hosts: [89, 240],
  pods: [244, 255],
  services: [96, 140],
} as const;

/** Picks networks that do not overlap any `taken` block. */
export function freeNetworks(taken: readonly Block[] = blocksInUse()): ClusterNetworks {
  const hosts = freeOctet(octetRanges.hosts, taken);
  const pods = freeOctet(octetRanges.pods, [...taken, blockOf(hosts)]);
  const services = freeOctet(octetRanges.services, [...taken, blockOf(hosts), blockOf(pods)]);
  return { hosts: `10.${hosts}`, podCidr: `10.${pods}.0.0/16`, serviceCidr: `10.${services}.0.0/16` };
}

/**
 * The destinations of this machine's non-default routes, and its own addresses, because a bridge address may have no
 * route.
 */
export function blocksInUse(): readonly Block[] {
  const addresses = Object.values(networkInterfaces())
    .flatMap((each) => each ?? [])
    .filter(({ family }) => family === 'IPv4');
  return [
    ...routedBlocks(readFileSync('/proc/net/route', 'utf8')),
    ...addresses.map(({ address }) => parseBlock(`${address}/32`)),
  ];
}

/** `10.89.0.0/16` as numbers. */
export function parseBlock(cidr: string): Block {
  const [address = '', bits = '32'] = cidr.split('/');
  const base = parseIpv4(address);
  return { base, mask: 2 ** 32 - 2 ** (32 - Number(bits)) };
}

/** The table of `/proc/net/route`: addresses in hexadecimal, least significant byte first. */
export function routedBlocks(table: string): readonly Block[] {
  return table
    .split('\n')
    .slice(1)
    .map((line) => line.split('\t'))
    .filter(({ length }) => length > 7)
    .map((fields) => ({ base: hostOrder(fields[1] ?? ''), mask: hostOrder(fields[7] ?? '') }))
    .filter(({ mask }) => mask !== 0);
}

function hostOrder(text: string): number {
  return Buffer.from(text, 'hex').readUInt32LE();
}

function freeOctet([first, last]: readonly [number, number], taken: readonly Block[]): number {
  for (let octet = first; octet <= last; octet++) {
    const wanted = blockOf(octet);
    if (!taken.some((block) => overlap(block, wanted))) return octet;
  }
  throw new Error(`this machine uses all networks from 10.${first}.0.0/16 to 10.${last}.0.0/16`);
}

function blockOf(secondOctet: number): Block {
  return { base: 10 * 2 ** 24 + secondOctet * 2 ** 16, mask: 0xffff0000 };
}

export function overlap(one: Block, other: Block): boolean {
  const mask = one.mask & other.mask;
  return (one.base & mask) === (other.base & mask);
}
