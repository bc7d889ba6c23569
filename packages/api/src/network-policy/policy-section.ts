import type { Section } from '../section/section.ts';

/** Empty in a cluster without policies. An agent's report has no content: it shows that the agent enforces policies. */
export const policySection: Section<PolicySectionEntry, Readonly<Record<string, never>>> = { name: 'policies' };

export type PolicyMode = 'enforce' | 'audit';
export type PolicyDirection = 'ingress' | 'egress';
export const policyDirections: readonly PolicyDirection[] = ['ingress', 'egress'];

/** What one node needs to enforce the policies of its pods. Selectors and port names are already resolved. */
export type PolicySection = ReadonlyMap<string, PolicySectionEntry>;
export type PolicySectionEntry = PolicyModeEntry | PolicyPodEntry | PolicyRulesEntry | PolicyPeersEntry;

export interface PolicyModeEntry {
  readonly kind: 'mode';
  readonly mode: PolicyMode;
}

/** Every pod of the node has one, also if no policy selects it. */
export interface PolicyPodEntry {
  readonly kind: 'pod';
  readonly uid: string;
  /** The address under which other nodes know the pod. Empty if it has none yet. */
  readonly address: string;
  /** The keys of the rules of the policies that select the pod. Empty if the pod is not isolated in that direction. */
  readonly ingress: readonly string[];
  readonly egress: readonly string[];
}

/** The rules of one policy in one direction. A connection is allowed if any rule matches. */
export interface PolicyRulesEntry {
  readonly kind: 'rules';
  readonly rules: readonly ResolvedRule[];
}

export type ResolvedPeer =
  | { readonly kind: 'group'; readonly group: string }
  | { readonly kind: 'block'; readonly cidr: string; readonly except: readonly string[] };

export interface ResolvedRule {
  /** Absent for all addresses. */
  readonly peers?: readonly ResolvedPeer[];
  /** Absent for all ports of all protocols. */
  readonly ports?: readonly PortRange[];
}

export interface PortRange {
  readonly protocol: string;
  readonly first: number;
  readonly last: number;
}

/** The members of a group of pods on one node. A change of one pod therefore changes only a small entry. */
export interface PolicyPeersEntry {
  readonly kind: 'peers';
  readonly group: string;
  readonly family: 'IPv4' | 'IPv6';
  readonly addresses: readonly string[];
}

/** A text that is equal for equal sections, whatever the order of their entries. */
export function policySectionText(section: PolicySection): string {
  return JSON.stringify([...section].sort(([left], [right]) => (left < right ? -1 : 1)));
}

/** Packets of one flow that policies denied recently. The port is 0 for protocols without ports. */
export interface DeniedFlow {
  readonly direction: PolicyDirection;
  readonly source: string;
  readonly destination: string;
  readonly protocol: string;
  readonly port: number;
  readonly packets: number;
  readonly secondsAgo: number;
}

/** An agent's response to `GET /network-policies`. */
export interface NodePolicyState {
  /** The SHA-256 of the `policySectionText` of the section that the kernel has. Empty before the first one. */
  readonly digest: string;
  /** Why the rules are not applied, or not completely. */
  readonly problem?: string;
  /** By the namespace of the pod whose policies denied them. */
  readonly denied: Readonly<Record<string, readonly DeniedFlow[]>>;
}
