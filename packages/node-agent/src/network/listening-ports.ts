import { readFile } from 'node:fs/promises';
import { ipNumberText } from '@berth/api';
import type { PortPredicate } from './address-owners.ts';
import type { Protocol } from './service-targets.ts';

const tables = [
  { file: 'tcp', protocol: 'tcp', listenState: '0A' },
  { file: 'tcp6', protocol: 'tcp', listenState: '0A' },
  { file: 'udp', protocol: 'udp', listenState: '07' },
  { file: 'udp6', protocol: 'udp', listenState: '07' },
] as const;

/**
 * The listening sockets of this network namespace, from `/proc/net/tcp` and related files (proc(5)). These list every
 * connection too, so they are read asynchronously, and only for the given protocols.
 */
export async function listeningPorts(protocols?: ReadonlySet<Protocol>): Promise<PortPredicate> {
  const read = async (protocol: Protocol, file: string) =>
    protocols?.has(protocol) === false ? '' : await readFile(`/proc/self/net/${file}`, 'utf8').catch(() => '');
  const texts = await Promise.all(
    // A kernel without IPv6 has two of them only.
    tables.map(async (table) => ({
      ...table,
      text: await read(table.protocol, table.file),
    })),
  );
  return portPredicateOf(texts, await read('sctp', 'sctp/eps'));
}

interface SocketTable {
  readonly protocol: 'tcp' | 'udp';
  /** The state code of a listening socket. */
  readonly listenState: string;
  readonly text: string;
}

function portPredicateOf(socketTables: readonly SocketTable[], sctpEndpoints: string): PortPredicate {
  const listening = new Set<string>();
  // Columns: ENDPT SOCK STY SST HBKT LPORT UID INODE LADDRS. The file exists only while the kernel module is loaded.
  for (const line of sctpEndpoints.split('\n').slice(1)) {
    const [, , , , , port, , , ...addresses] = line.trim().split(/\s+/);
    for (const address of addresses) listening.add(`sctp ${/^[0:]+$/.test(address) ? everywhere : address} ${port}`);
  }
  for (const { protocol, listenState, text } of socketTables) {
    for (const [, address = '', port = '', state] of text.matchAll(
      /^\s*\d+: ([0-9A-F]+):([0-9A-F]{4}) \S+ ([0-9A-F]{2}) /gm,
    )) {
      if (state === listenState) listening.add(`${protocol} ${addressOf(address)} ${Number.parseInt(port, 16)}`);
    }
  }
  return (protocol, ip, port) => [ip, everywhere].some((at) => listening.has(`${protocol} ${at} ${port}`));
}

const everywhere = '0.0.0.0';

/** The kernel prints each 32-bit word in host byte order, which is little-endian on all supported platforms. */
function addressOf(hex: string): string {
  const value = BigInt(`0x${Buffer.from(hex, 'hex').swap32().toString('hex')}`);
  if (value === 0n) return everywhere;
  const isIpv4 = hex.length === 8 || value >> 32n === 0xffffn;
  return ipNumberText(isIpv4 ? { bits: 32, value: value & 0xffff_ffffn } : { bits: 128, value });
}
