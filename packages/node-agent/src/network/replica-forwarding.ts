import { createHash } from 'node:crypto';
import { type Cidr, cidrContains, parseCidr, parseIpv4 } from '@berth/api';
import { proxyAddressOf } from '@berth/api/ingress';
import type { agentV1 } from '@berth/wire';
import { anyPortRules, type RulesetParts } from './endpoint-chains.ts';
import { chooseEndpoints, type EndpointChoice, type Reach, reachableEndpoints } from './endpoint-choice.ts';
import { type LocalNode, usableEndpoints } from './service-targets.ts';

/** The replicas that take the connections for a stack's service, whatever their port. */
export interface Receivers {
  /** For connections that are translated. */
  readonly choice: EndpointChoice<agentV1.Endpoint>;
  /** The replicas that keep their own connections, including those of `choice`. */
  readonly addresses: ReadonlySet<string>;
}

/** The replicas in the best state that any has. As in Docker, an unhealthy replica is better than none. */
export function receiversOf({ ports, stack }: agentV1.ServiceEntry, reach: Reach): Receivers {
  const all = ports[0]?.endpoints ?? [];
  const staying = usableEndpoints(all).filter(({ terminating }) => !terminating);
  const ready = staying.filter(({ serving }) => serving);
  const reachable = reachableEndpoints({ endpoints: ready }, reach);
  const listening = reachable.filter(({ ip }) => !stack?.own?.starting.includes(ip));
  const endpoints = [listening, reachable, ready].find(({ length }) => length > 0) ?? staying;
  const choice = chooseEndpoints({ endpoints, publishNotReadyAddresses: true }, reach);
  return { choice, addresses: new Set([...choice.preferred, ...choice.fallback].map(({ ip }) => ip)) };
}

/** What this host does with the connections of its pods to the addresses of a stack's service. */
export interface ReplicaForwarding {
  readonly addresses: readonly string[];
  /** The addresses whose new connections go to the receivers. */
  readonly forwarded: readonly string[];
  /** The addresses that no replica has. */
  readonly unused: readonly string[];
  readonly receivers: Receivers;
  /** The pod ranges of this host. */
  readonly localBlocks: readonly Cidr[];
}

/** Undefined for a Service without recorded addresses. */
export function replicaForwarding(
  entry: agentV1.ServiceEntry | undefined,
  localNodes: readonly LocalNode[],
  reach: Reach,
): ReplicaForwarding | undefined {
  const addresses = entry?.stack?.own?.addresses ?? [];
  if (entry === undefined || addresses.length === 0) return undefined;
  const receivers = receiversOf(entry, reach);
  const used = new Set(entry.ports[0]?.endpoints.map(({ ip }) => ip));
  return {
    addresses,
    forwarded: receivers.addresses.size === 0 ? [] : addresses.filter((ip) => !receivers.addresses.has(ip)),
    unused: addresses.filter((ip) => !used.has(ip)),
    receivers,
    localBlocks: localNodes.map(({ podCidr }) => parseCidr(podCidr)),
  };
}

/** The service's own replicas must see each other as they are, and the ingress proxy chooses replicas itself. */
export function isForwardedClient({ addresses, localBlocks }: ReplicaForwarding, client: string): boolean {
  const block = blockOf(client, localBlocks);
  return block !== undefined && client !== proxyAddressOf(block) && !addresses.includes(client);
}

/** Adds the chain for the forwarded addresses, and returns its name. */
export function addForwardingChain(
  parts: RulesetParts,
  serviceKey: string,
  { addresses, localBlocks, receivers }: ReplicaForwarding,
): string {
  const name = `replicas-${createHash('sha256').update(serviceKey).digest('hex').slice(0, 24)}`;
  const own = addresses.filter((ip) => blockOf(ip, localBlocks) !== undefined).toSorted();
  const rules = [...own.map((ip) => `ip saddr ${ip} return`), ...anyPortRules(receivers.choice, parts.randomOf)];
  parts.chains.set(name, { rules });
  return name;
}

function blockOf(address: string, blocks: readonly Cidr[]): Cidr | undefined {
  return blocks.find((block) => cidrContains(block, parseIpv4(address)));
}
