import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf, type RetryLoop } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import type { Protocol } from './service-targets.ts';

/** The conntrack entries that translate to an endpoint. */
export interface StaleFlow {
  readonly protocol: Protocol;
  /** Address of the endpoint. */
  readonly ip: string;
  readonly port: number;
  /** Only the TCP connections in this state. */
  readonly state?: 'SYN_SENT';
}

export function flowKey({ protocol, ip, port, state }: StaleFlow): string {
  return `${protocol} ${ip} ${port} ${state ?? ''}`;
}

/** The protocol, the state, and the source of the replies. */
const listedFlow = /^(\w+) +[\d ]+(\w+ )?src=.*? src=(\S+) dst=\S+ sport=(\d+) /gm;

/** The IPv4 source and destination of the first packet, and the source of the replies. */
const listedAddresses = /^[^=]* src=([\d.]+) dst=([\d.]+) .*? src=([\d.]+) /gm;

/**
 * Each deletion reads the kernel's whole table, and new rules wait for it. Beyond this many, the UDP flows of an address
 * are deleted together. The next datagram restores one that was still valid.
 */
export const separateDeletionsMax = 100;

/** Few endpoints have flows on this node, and each deletion reads the kernel's whole table, so they are listed first. */
export async function dropFlows(commands: HostCommands, flows: readonly StaleFlow[]): Promise<void> {
  // A busy node can have more flows than a listing may print. If conntrack is broken, the deletion reports it.
  const existing = flows.length <= 1 ? flows : await existingFlows(commands, flows).catch(() => flows);
  const udpFlows = Map.groupBy(
    existing.filter(({ protocol }) => protocol === 'udp'),
    ({ ip }) => ip,
  );
  const filters = existing.map(({ protocol, ip, port, state }) => {
    const isRange = protocol === 'udp' && (udpFlows.get(ip)?.length ?? 0) > separateDeletionsMax;
    return [
      ...['--proto', protocol, ...(state === undefined ? [] : ['--state', state])],
      ...['--reply-src', ip, ...(isRange ? [] : ['--reply-port-src', String(port)]), '--dst-nat'],
    ];
  });
  await deleteFlows(commands, [...new Map(filters.map((filter) => [filter.join(), filter])).values()]);
}

async function existingFlows(commands: HostCommands, flows: readonly StaleFlow[]): Promise<readonly StaleFlow[]> {
  const ips = new Set(flows.map(({ ip }) => ip));
  const listing = await commands.run('conntrack', [
    '-L',
    ...(ips.size > 1 ? [] : ['--reply-src', ...ips]),
    '--dst-nat',
  ]);
  const found = new Set<string>();
  for (const [, protocol, state = '', ip = '', port] of listing.matchAll(listedFlow))
    if (ips.has(ip)) for (const each of ['', state.trim()]) found.add(`${protocol} ${ip} ${port} ${each}`);
  return flows.filter((flow) => found.has(flowKey(flow)));
}

/** A flow that the client keeps using even if nothing answers: one of UDP, or an unanswered TCP handshake. */
export interface PersistentFlow {
  readonly source: string;
  readonly destination: string;
  /** The destination after NAT. */
  readonly receiver: string;
}

const persistentKinds = [
  ['--proto', 'udp'],
  ['--proto', 'tcp', '--state', 'SYN_SENT'],
] as const;

/** Deletes the chosen flows on all their ports. */
export async function dropPersistentFlows(
  commands: HostCommands,
  isStale: (flow: PersistentFlow) => boolean,
): Promise<void> {
  const filters = new Map<string, readonly string[]>();
  for (const kind of persistentKinds) {
    const listing = await commands.run('conntrack', ['-L', ...kind]);
    for (const [, source = '', destination = '', receiver = ''] of listing.matchAll(listedAddresses)) {
      const filter = [...kind, '--orig-src', source, '--orig-dst', destination, '--reply-src', receiver];
      if (isStale({ source, destination, receiver })) filters.set(filter.join(' '), filter);
    }
  }
  await deleteFlows(commands, [...filters.values()]);
}

export async function deleteFlows(commands: HostCommands, filters: readonly (readonly string[])[]): Promise<void> {
  if (filters.length > 1 && (await deleteInBatch(commands, filters))) return;
  for (const filter of filters)
    await commands.run('conntrack', ['-D', ...filter]).catch((error: unknown) => {
      // conntrack exits with 1 both after an error and if nothing matches, so only its message tells them apart.
      if (!messageOf(error).includes(' 0 flow entries have been deleted')) throw error;
    });
}

/** Resolves with false if it fails, as it does with conntrack before 1.4.7. */
async function deleteInBatch(commands: HostCommands, filters: readonly (readonly string[])[]): Promise<boolean> {
  try {
    await using directory = await mkdtempDisposable(join(tmpdir(), 'berth-flows-'));
    const file = join(directory.path, 'batch');
    await writeFile(file, filters.map((filter) => `-D ${filter.join(' ')}\n`).join(''));
    await commands.run('conntrack', ['--load-file', file]);
    return true;
  } catch {
    return false;
  }
}

/** Keeps the cleanup in step with the rules, unless it is failing: new rules must not wait for a broken conntrack. */
export async function runCleanup(loop: RetryLoop): Promise<void> {
  loop.request();
  if (loop.status.error === undefined) await loop.running;
}
