import type { agentV1 } from '@berth/wire';
import type { World } from '@berth/world';
import type { ClusterZone } from './cluster-zone.ts';
import { DnsForwarder } from './dns-forwarder.ts';
import { DnsResponder } from './dns-responder.ts';
import { hostNameServers } from './host-resolver.ts';
import { configuredServers, dnsPort, parseNameServer } from './upstream-servers.ts';

export interface NodeResponderOptions {
  /** The prefix of the host's files. */
  readonly filePrefix: string;
  readonly world: World;
  zone(): ClusterZone;
  settings(): agentV1.DnsSettings | undefined;
  /** Whether an agent serves DNS at this address. */
  isAgent(ip: string): boolean;
}

/** Answers for the cluster's zone, and forwards other queries to the configured servers or those of the host. */
export function nodeResponder({ filePrefix, world, zone, settings, isAgent }: NodeResponderOptions): DnsResponder {
  const ofHost = hostNameServers(filePrefix, world.clock);
  const forwarder = new DnsForwarder(world, async (name) => {
    const servers = configuredServers(settings(), name) ?? (await ofHost());
    // A query must not come back to an agent, which would forward it again.
    return servers.filter((server) => {
      const { host, port } = parseNameServer(server);
      return port !== dnsPort || !isAgent(host);
    });
  });
  return new DnsResponder({ zone, forwarder, world });
}
