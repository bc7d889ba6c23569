import type { Node } from '../core/v1/node.ts';
import type { Section } from '../section/section.ts';
import { cidrContains, parseCidr, parseIpv4 } from '../text/ipv4.ts';

/** Describes the overlay to agents, in the entries `settings` and `node/NAME`. All nodes get the same entries. */
export const overlaySection: Section<OverlaySettings | OverlayNode, NodeNetworkFacts> = { name: 'overlay' };

/** On a Node: its `NodeNetworkFacts` as JSON. */
export const networkFactsAnnotation = 'berth.dev/network-facts';
/** On a Node: the address at which other sites reach it, if that is not its own. */
export const publicAddressAnnotation = 'berth.dev/public-address';
/** On a Node: `true` prefers it as a relay, and `false` excludes it. */
export const relayAnnotation = 'berth.dev/relay';
/** On a Node: every new value makes its agent replace its WireGuard keys. */
export const rotateKeysAnnotation = 'berth.dev/rotate-keys';

/** `mesh` is for direct tunnels, `client` for tunnels to relays, and `relay` for the device on which a relay forwards. */
export const overlayKeyRoles = ['mesh', 'client', 'relay'] as const;
export type OverlayKeyRole = (typeof overlayKeyRoles)[number];
/** WireGuard public keys in base64. */
export type OverlayKeys = Readonly<Record<OverlayKeyRole, string>>;

/** What an agent reports about its node's network. */
export interface NodeNetworkFacts {
  /** Absent if the node cannot run WireGuard. */
  readonly keys?: OverlayKeys;
  /** Another node has seen this node's packets come from an address that is not its own. */
  readonly isBehindNat: boolean;
  /** Several agents share the network namespace, so the node has no tunnels. */
  readonly sharesNetwork: boolean;
  /** The directly connected subnets. */
  readonly subnets: readonly string[];
}

/** The entry `node/NAME` of the overlay section. */
export interface OverlayNode {
  readonly name: string;
  /** Empty if the node has no zone label. */
  readonly zone: string;
  readonly family: 'IPv4';
  readonly address: string;
  readonly publicAddress?: string;
  readonly podCidr: string;
  readonly facts?: NodeNetworkFacts;
  readonly rotationRequest?: string;
  /** If two nodes report the same key, agents ignore the later one. */
  readonly createdAt?: string;
}

/** The entry `settings` of the overlay section. */
export interface OverlaySettings {
  /** `undecided` until a new or upgraded cluster has written its network settings. */
  readonly overlay: 'on' | 'off' | 'undecided';
  /** At most two node names, the preferred one first. */
  readonly relays: readonly string[];
  /** All nodes are ready, so all of them would learn a new key. */
  readonly mayRotateKeys: boolean;
}

export const nodeSubnetsMax = 32;
const keyPattern = /^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/;

/** Returns undefined unless every field is valid. The result has no other fields. */
export function checkedNetworkFacts(value: unknown): NodeNetworkFacts | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  const { keys, isBehindNat, sharesNetwork, subnets } = value as Record<string, unknown>;
  if (typeof isBehindNat !== 'boolean' || typeof sharesNetwork !== 'boolean') return undefined;
  if (!Array.isArray(subnets) || subnets.length > nodeSubnetsMax || !subnets.every(isCidr)) return undefined;
  if (keys === undefined) return { isBehindNat, sharesNetwork, subnets };
  const { mesh, client, relay } = (keys ?? {}) as Record<string, unknown>;
  if (!isKey(mesh) || !isKey(client) || !isKey(relay)) return undefined;
  return { keys: { mesh, client, relay }, isBehindNat, sharesNetwork, subnets };
}

export function networkFactsOf({ metadata }: Pick<Node, 'metadata'>): NodeNetworkFacts | undefined {
  try {
    return checkedNetworkFacts(JSON.parse(metadata.annotations?.[networkFactsAnnotation] ?? 'null'));
  } catch {
    return undefined;
  }
}

function isKey(value: unknown): value is string {
  return typeof value === 'string' && keyPattern.test(value);
}

function isCidr(value: unknown): value is string {
  try {
    return typeof value === 'string' && parseCidr(value).prefix > 0;
  } catch {
    return false;
  }
}

export function isInSubnets(subnets: readonly string[], address: string): boolean {
  const value = parseIpv4(address);
  return subnets.some((subnet) => cidrContains(parseCidr(subnet), value));
}

/** RFC 1918, and the shared address space of RFC 6598. */
export function isPrivateAddress(address: string): boolean {
  return isInSubnets(['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10'], address);
}
