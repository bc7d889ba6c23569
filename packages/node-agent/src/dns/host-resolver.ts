import { readFile } from 'node:fs/promises';
import { isLoopback, parseResolverSettings, type ResolverSettings } from './resolver-settings.ts';

/** Where systemd-resolved writes the real servers when /etc/resolv.conf names only its own loopback address. */
const behindStub = '/run/systemd/resolve/resolv.conf';

/**
 * The host's resolver settings. Loopback servers are included only if there are no others: pods with their own network
 * namespace cannot reach them, although the node's DNS server can.
 */
export async function hostResolver(filePrefix: string): Promise<ResolverSettings> {
  const found = await Promise.all(
    ['/etc/resolv.conf', behindStub].map(async (path) =>
      parseResolverSettings(await readFile(filePrefix + path, 'utf8').catch(() => '')),
    ),
  );
  for (const settings of found) {
    const nameservers = settings.nameservers.filter((address) => !isLoopback(address));
    if (nameservers.length > 0) return { ...settings, nameservers };
  }
  return found.find(({ nameservers }) => nameservers.length > 0) ?? { nameservers: [], searches: [], options: [] };
}
