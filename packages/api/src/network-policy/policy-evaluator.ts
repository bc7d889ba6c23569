import type { LabelSelector } from '../meta/v1/label-selector.ts';
import type { NetworkPolicy, NetworkPolicyPeer, NetworkPolicyPort } from '../networking/v1/network-policy.ts';
import { type Labels, matchesLabels, printLabelRequirements } from '../selector/label-requirement.ts';
import { labelSelectorTerms } from '../selector/label-selector-match.ts';
import { parseIpNumber, parseNetwork } from '../text/ip-number.ts';
import type { PolicyPod } from './policy-pod.ts';
import type { PolicyDirection } from './policy-section.ts';

/** One end of a connection: a pod, a node's own network, or any other address. */
export type ConnectionEnd =
  | { readonly kind: 'pod'; readonly address: string; readonly pod: PolicyPod; readonly namespaceLabels: Labels }
  | { readonly kind: 'node'; readonly address: string; readonly nodeName: string }
  | { readonly kind: 'address'; readonly address: string };

/** A connection after the translation of Service addresses. */
export interface PolicyConnection {
  readonly source: ConnectionEnd;
  readonly destination: ConnectionEnd;
  readonly protocol: string;
  readonly port: number;
}

export type PolicyVerdict =
  | { readonly kind: 'not-isolated' }
  | { readonly kind: 'exempt'; readonly reason: 'same-pod' | 'own-node' | 'node-dns' }
  | { readonly kind: 'allowed'; readonly policy: string; readonly rule: number }
  | { readonly kind: 'denied'; readonly policies: readonly string[]; readonly nearest?: NearestRule };

/** The rule that comes closest to allowing a denied connection. */
export interface NearestRule {
  readonly policy: string;
  /** The index in `spec.ingress` or `spec.egress`. */
  readonly rule: number;
  /** The peers that the rule allows. Absent if the connection's peer is among them. */
  readonly peers?: readonly string[];
  /** The ports that the rule allows. Absent if the connection's port is among them. */
  readonly ports?: readonly string[];
}

/**
 * Decides one direction of a connection: the egress of its source, or the ingress of its destination. This reads the
 * policies directly and shares no logic with the resolver and the nftables compiler, so that each tests the other.
 */
export function policyVerdict(
  policies: readonly NetworkPolicy[],
  connection: PolicyConnection,
  direction: PolicyDirection,
): PolicyVerdict {
  const { source, destination } = connection;
  const [own, other] = direction === 'egress' ? [source, destination] : [destination, source];
  if (own.kind !== 'pod' || own.pod.uid === '') return { kind: 'not-isolated' };
  const { labels, namespace } = own.pod;
  const selecting = policies.filter(
    ({ metadata, spec }) =>
      metadata.namespace === namespace &&
      spec?.policyTypes?.includes(direction === 'egress' ? 'Egress' : 'Ingress') === true &&
      selects(spec.podSelector, labels),
  );
  if (selecting.length === 0) return { kind: 'not-isolated' };
  const reason = exemptionOf(own.pod, other, connection, direction);
  if (reason !== undefined) return { kind: 'exempt', reason };
  const misses: NearestRule[] = [];
  for (const { metadata, spec } of selecting) {
    const rules =
      direction === 'egress'
        ? spec?.egress?.map(({ to, ports }) => ({ peers: to, ports }))
        : spec?.ingress?.map(({ from, ports }) => ({ peers: from, ports }));
    for (const [rule, { peers = [], ports = [] }] of (rules ?? []).entries()) {
      const hasPeer = peers.length === 0 || peers.some((peer) => isPeer(peer, namespace, other));
      const hasPort = ports.length === 0 || ports.some((port) => isPort(port, connection));
      const policy = metadata.name ?? '';
      if (hasPeer && hasPort) return { kind: 'allowed', policy, rule };
      misses.push({
        policy,
        rule,
        ...(hasPeer ? {} : { peers: peers.map((peer) => peerText(peer, namespace)) }),
        ...(hasPort ? {} : { ports: ports.map(portText) }),
      });
    }
  }
  const nearest = misses.find(({ peers }) => !peers) ?? misses.find(({ ports }) => !ports) ?? misses[0];
  const names = selecting.map(({ metadata }) => metadata.name ?? '');
  return { kind: 'denied', policies: names, ...(nearest === undefined ? {} : { nearest }) };
}

function exemptionOf(
  pod: PolicyPod,
  other: ConnectionEnd,
  { port, protocol }: PolicyConnection,
  direction: PolicyDirection,
): Extract<PolicyVerdict, { kind: 'exempt' }>['reason'] | undefined {
  if (other.kind === 'pod' && other.pod.uid === pod.uid) return 'same-pod';
  if (other.kind !== 'node' || other.nodeName !== pod.nodeName) return undefined;
  if (direction === 'ingress') return 'own-node';
  return port === 53 && (protocol === 'TCP' || protocol === 'UDP') ? 'node-dns' : undefined;
}

function selects(selector: LabelSelector, labels: Labels): boolean {
  return matchesLabels(labelSelectorTerms(selector), labels);
}

function isPeer(peer: NetworkPolicyPeer, policyNamespace: string, end: ConnectionEnd): boolean {
  const { ipBlock, namespaceSelector, podSelector = {} } = peer;
  if (ipBlock !== undefined)
    return contains(ipBlock.cidr, end.address) && !ipBlock.except?.some((cidr) => contains(cidr, end.address));
  if (end.kind !== 'pod') return false;
  const isInNamespace =
    namespaceSelector === undefined
      ? end.pod.namespace === policyNamespace
      : selects(namespaceSelector, end.namespaceLabels);
  return isInNamespace && selects(podSelector, end.pod.labels);
}

function contains(cidr: string, address: string): boolean {
  const [network, number] = [parseNetwork(cidr), parseIpNumber(address)];
  if (network === undefined || network.bits !== number?.bits) return false;
  const hostBits = BigInt(network.bits - network.prefix);
  return network.value >> hostBits === number.value >> hostBits;
}

function isPort({ protocol = 'TCP', port, endPort }: NetworkPolicyPort, connection: PolicyConnection): boolean {
  if (protocol !== connection.protocol) return false;
  if (port === undefined) return true;
  const { destination } = connection;
  if (typeof port === 'number') {
    const listeners = destination.kind === 'pod' && protocol === 'TCP' ? destination.pod.listeners : [];
    const dialed = listeners?.find(({ listenPort }) => listenPort === connection.port)?.port ?? connection.port;
    return [connection.port, dialed].some((each) => each >= port && each <= (endPort ?? port));
  }
  return (
    destination.kind === 'pod' &&
    destination.pod.namedPorts.some(
      (named) => named.name === port && named.protocol === protocol && named.port === connection.port,
    )
  );
}

function peerText({ ipBlock, namespaceSelector, podSelector = {} }: NetworkPolicyPeer, namespace: string): string {
  if (ipBlock !== undefined)
    return `${ipBlock.cidr}${ipBlock.except?.length ? ` except ${ipBlock.except.join(', ')}` : ''}`;
  const selected = (noun: string, selector: LabelSelector): string => {
    const terms = printLabelRequirements(labelSelectorTerms(selector));
    return terms === '' ? `all ${noun}` : `${noun} with ${terms}`;
  };
  const where = namespaceSelector === undefined ? `namespace ${namespace}` : selected('namespaces', namespaceSelector);
  return `${selected('pods', podSelector)} in ${where}`;
}

function portText({ protocol = 'TCP', port, endPort }: NetworkPolicyPort): string {
  return port === undefined ? `all ${protocol} ports` : `${port}${endPort ? `-${endPort}` : ''}/${protocol}`;
}
