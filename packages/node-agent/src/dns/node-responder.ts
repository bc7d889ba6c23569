import type { agentV1 } from '@berth/wire';
import type { World } from '@berth/world';
import { dockerResolverAddress } from '../network/pod-resolver.ts';
import type { ClusterZone } from './cluster-zone.ts';
import { DnsForwarder } from './dns-forwarder.ts';
import { DnsResponder, type DnsResponderOptions } from './dns-responder.ts';
import { hostNameServers, serversBehind } from './host-resolver.ts';
import { configuredServers, dnsPort, parseNameServer } from './upstream-servers.ts';

export interface NodeResponderOptions extends Pick<DnsResponderOptions, 'dockerClient' | 'sealedClient'> {
  /** The prefix of the host's files. */
  readonly filePrefix: string;
  readonly world: World;
  zone(): ClusterZone;
  settings(): agentV1.DnsSettings | undefined;
  /** Whether an agent serves DNS at this address. */
  isAgent(ip: string): boolean;
}

/**
 * Answers for the cluster's zone, and forwards other queries to the pod's own servers, the configured ones or those of
 * the host.
 */
export function nodeResponder(options: NodeResponderOptions): DnsResponder {
  const { filePrefix, world, zone, settings, isAgent, dockerClient, sealedClient } = options;
  const ofHost = hostNameServers(filePrefix, world.clock);
  const ofNode = async (name: string): Promise<readonly string[]> => {
    const servers = configuredServers(settings(), name) ?? (await ofHost());
    // A query must not come back to an agent, which would forward it again.
    return servers.filter((server) => {
      const { host, port } = parseNameServer(server);
      return port !== dnsPort || !isAgent(host);
    });
  };
  const ofClient = async (name: string, client: string): Promise<readonly string[]> => {
    const relays = dockerClient?.(client)?.relays;
    if (relays === undefined) return await ofNode(name);
    const servers = relays.map(({ port, server }) =>
      server === dockerResolverAddress || isAgent(server) ? ofNode(name) : Promise.resolve([`${client}:${port}`]),
    );
    return (await Promise.all(servers)).flat();
  };
  const forwarder = new DnsForwarder(world, ofClient, async (server) =>
    (await serversBehind(filePrefix, server)).filter((ip) => !isAgent(ip)),
  );
  return new DnsResponder({ zone, forwarder, world, dockerClient, sealedClient });
}
