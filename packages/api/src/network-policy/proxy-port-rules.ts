import type { IPBlock, NetworkPolicy, NetworkPolicyPeer } from '../networking/v1/network-policy.ts';
import { type Labels, matchesLabels } from '../selector/label-requirement.ts';
import { labelSelectorTerms } from '../selector/label-selector-match.ts';
import { parseNetwork } from '../text/ip-number.ts';
import { cidrContains, parseIpv4 } from '../text/ipv4.ts';
import { writtenRules } from './policy-budget.ts';
import { type PolicyPod, proxyPeer } from './policy-pod.ts';
import type { ResolvedRule } from './policy-section.ts';

/** The ingress proxies, which all have the same labels and listeners. */
export interface ProxyPeers {
  readonly pods: readonly PolicyPod[];
  readonly namespaceLabels: Labels;
}

/** The addresses of the proxies that the peers of a rule select. */
export function selectedProxies(
  { namespaceLabels, pods }: ProxyPeers,
  { metadata }: NetworkPolicy,
  peers: readonly NetworkPolicyPeer[],
): readonly string[] {
  const addresses = pods.map(({ address }) => address);
  const selectsAll = ({ ipBlock, namespaceSelector, podSelector = {} }: NetworkPolicyPeer): boolean =>
    ipBlock === undefined &&
    matchesLabels(labelSelectorTerms(podSelector), proxyPeer.labels) &&
    (namespaceSelector === undefined
      ? metadata.namespace === proxyPeer.namespace
      : matchesLabels(labelSelectorTerms(namespaceSelector), namespaceLabels));
  if (peers.length === 0 || peers.some(selectsAll)) return addresses;
  const blocks = peers.flatMap(({ ipBlock }) => (ipBlock === undefined ? [] : blockTest(ipBlock)));
  return addresses.filter((address) => {
    const number = parseIpv4(address);
    return blocks.some((contains) => contains(number));
  });
}

/** Parses the block once for all addresses. */
export function blockTest({ cidr, except = [] }: IPBlock): (address: number) => boolean {
  const [whole, ...excepted] = [cidr, ...except].map((text) => {
    const network = parseNetwork(text);
    return network?.bits === 32 ? { base: Number(network.value), prefix: network.prefix } : undefined;
  });
  return (address) =>
    whole !== undefined &&
    cidrContains(whole, address) &&
    !excepted.some((each) => each && cidrContains(each, address));
}

/**
 * The kernel sees the port on which a proxy listens, which users do not choose. These rules allow it wherever the
 * egress rules of the policy allow the port that clients connect to.
 */
export function proxyPortRules(proxies: ProxyPeers, policy: NetworkPolicy): readonly ResolvedRule[] {
  const listeners = proxies.pods[0]?.listeners ?? [];
  const rules = writtenRules(policy, 'egress').flatMap(({ peers, ports }) => {
    const allowed = listeners.filter(({ port: wanted }) =>
      ports.some(
        ({ endPort, port, protocol = 'TCP' }) =>
          protocol === 'TCP' && typeof port === 'number' && port <= wanted && wanted <= (endPort ?? port),
      ),
    );
    const addresses = allowed.length === 0 ? [] : selectedProxies(proxies, policy, peers);
    return addresses.length === 0 ? [] : { addresses, allowed };
  });
  return [...Map.groupBy(rules, ({ addresses }) => addresses.join())].map(([addresses, alike]) => ({
    peers: addresses.split(',').map((address) => ({ kind: 'block', cidr: `${address}/32`, except: [] })),
    ports: [...new Set(alike.flatMap(({ allowed }) => allowed))].map(({ listenPort }) => ({
      protocol: 'TCP',
      first: listenPort,
      last: listenPort,
    })),
  }));
}
