import type { ConfigMap } from '../core/v1/config-map.ts';
import type { Node } from '../core/v1/node.ts';
import { networkSettings } from '../networking/network-settings.ts';
import { isIpv4, isIpv6 } from '../text/ip-address.ts';
import { parseIpNumber, parseNetwork } from '../text/ip-number.ts';
import { publicAddressAnnotation } from './overlay.ts';

export interface PublishedAddresses {
  /** The IPv4 `InternalIP`. */
  readonly internal: string;
  /** The public address, or else `internal`. Several nodes can have the same one. */
  readonly ipv4: string;
  /** Only the ingress proxy and the public name server listen at it. */
  readonly ipv6: string | undefined;
}

/** The nodes as load balancers and public DNS see them: without public addresses, unless the network settings allow those. */
export function publishedNodes<N extends Node>(
  nodes: readonly N[],
  settings: Pick<ConfigMap, 'data'> | undefined,
): readonly N[] {
  if (networkSettings(settings).publicAddresses === 'on') return nodes;
  return nodes.map((node) => {
    if (publicAddressOf(node) === undefined) return node;
    const { [publicAddressAnnotation]: _, ...annotations } = node.metadata.annotations ?? {};
    return { ...node, metadata: { ...node.metadata, annotations } };
  });
}

/** Where clients reach a node. Undefined if it has no IPv4 address. */
export function publishedAddresses(node: Node): PublishedAddresses | undefined {
  const own = (node.status?.addresses ?? []).flatMap(({ address, type }) => (type === 'InternalIP' ? address : []));
  const internal = own.find(isIpv4);
  return internal === undefined
    ? undefined
    : { internal, ipv4: publicAddressOf(node) ?? internal, ipv6: own.find(isIpv6) };
}

export function publicAddressOf({ metadata }: Pick<Node, 'metadata'>): string | undefined {
  const address = metadata.annotations?.[publicAddressAnnotation];
  return address !== undefined && isIpv4(address) ? address : undefined;
}

/** Kubernetes' label for nodes that no load balancer shall use. */
const excludedLabel = 'node.kubernetes.io/exclude-from-external-load-balancers';

/** The private address. Undefined if load balancers must not use the node. */
export function balancingAddress(node: Node): string | undefined {
  const { deletionTimestamp, labels } = node.metadata;
  return (labels?.[excludedLabel] ?? deletionTimestamp) === undefined ? publishedAddresses(node)?.internal : undefined;
}

/** The reported and the public addresses of the nodes. */
export function allNodeAddresses(nodes: readonly Node[]): ReadonlySet<string> {
  const reported = nodes.flatMap(({ status }) => status?.addresses ?? []).map(({ address }) => address);
  return new Set([...reported, ...nodes.flatMap((node) => publicAddressOf(node) ?? [])]);
}

const privateNetworks = [
  ...['10.0.0.0/8', '100.64.0.0/10', '127.0.0.0/8', '169.254.0.0/16', '172.16.0.0/12', '192.168.0.0/16'],
  ...['::1/128', 'fc00::/7', 'fe80::/10'],
].flatMap((cidr) => parseNetwork(cidr) ?? []);

/** Whether an address or a whole CIDR is in a range that the internet does not route. */
export function isPrivateRange(text: string): boolean {
  const network = parseNetwork(text);
  const address = network ?? parseIpNumber(text);
  return privateNetworks.some(
    ({ bits, prefix, value }) =>
      address?.bits === bits &&
      (network?.prefix ?? bits) >= prefix &&
      (address.value ^ value) >> BigInt(bits - prefix) === 0n,
  );
}
