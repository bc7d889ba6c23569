import { readFile } from 'node:fs/promises';
import type { Clock } from '@berth/world';
import { listeningPorts } from '../network/listening-ports.ts';
import { isLoopback, parseResolverSettings, type ResolverSettings } from './resolver-settings.ts';
import { dnsPort } from './upstream-servers.ts';

/** Where systemd-resolved writes the real servers when /etc/resolv.conf names only its own loopback address. */
const behindStub = '/run/systemd/resolve/resolv.conf';

/**
 * The host's resolver settings. Loopback servers are included only if there are no others: pods with their own network
 * namespace cannot reach them, although the node's DNS server can.
 */
export async function hostResolver(filePrefix: string): Promise<ResolverSettings> {
  const found = await Promise.all(['/etc/resolv.conf', behindStub].map((path) => readSettings(filePrefix + path)));
  for (const settings of found) {
    const nameservers = settings.nameservers.filter((address) => !isLoopback(address));
    if (nameservers.length > 0) return { ...settings, nameservers };
  }
  return found.find(({ nameservers }) => nameservers.length > 0) ?? { nameservers: [], searches: [], options: [] };
}

/** The servers of systemd-resolved, if `server` is its stub resolver. */
export async function serversBehind(filePrefix: string, server: string): Promise<readonly string[]> {
  return server === '127.0.0.53' ? (await readSettings(filePrefix + behindStub)).nameservers : [];
}

const listenersMaxAgeMs = 5000;

/**
 * Returns a function that lists the servers to which the node's DNS server forwards. It prefers the host's stub
 * resolver, which alone knows the domains of VPNs and DNS over TLS, if that listens in the agent's network namespace.
 */
export function hostNameServers(filePrefix: string, clock: Clock): () => Promise<readonly string[]> {
  let listeners: { readonly atMs: number; readonly ports: ReturnType<typeof listeningPorts> } | undefined;
  return async () => {
    const { nameservers } = await readSettings(`${filePrefix}/etc/resolv.conf`);
    const stubs = nameservers.filter(isLoopback);
    if (stubs.length === 0 && nameservers.length > 0) return nameservers;
    const atMs = clock.monotonicMs();
    if (listeners === undefined || atMs - listeners.atMs > listenersMaxAgeMs)
      listeners = { atMs, ports: listeningPorts() };
    const isListening = await listeners.ports;
    return stubs.some((ip) => isListening('udp', ip, dnsPort))
      ? nameservers
      : (await hostResolver(filePrefix)).nameservers;
  };
}

async function readSettings(path: string): Promise<ResolverSettings> {
  return parseResolverSettings(await readFile(path, 'utf8').catch(() => ''));
}
