import type { Node } from '../core/v1/node.ts';
import type { Section } from '../section/section.ts';
import { isPrivateRange, publishedAddresses } from './published-addresses.ts';

/** Nodes with the value `true` answer for the public zone. */
export const publicDnsLabel = 'berth.dev/public-dns';
export const publicDnsPort = 53;
/** How long resolvers may keep the addresses of a host. */
export const publicDnsTtlSeconds = 20;

/** Only name servers get entries. That of the kind `zone` has the key `zone`. */
export const publicDnsSection: Section<PublicDnsEntry, PublicDnsReport> = { name: 'public-dns' };

export type PublicDnsEntry = PublicZone | PublicHost | PublicChallenge;

export interface PublicZone {
  readonly kind: 'zone';
  readonly name: string;
  /** No name server has a public address, so the zone also has private addresses and internal hosts. */
  readonly isPrivate: boolean;
  readonly nameServers: readonly NameServer[];
  /** The topology zones of all nodes, so that the name of a site outlasts its proxies. */
  readonly sites: readonly string[];
  readonly proxies: readonly PublicProxy[];
  /** A proxy is alive if it responds on one of these ports. */
  readonly ports: readonly number[];
  /** Where clients reach each Entrance and Gateway: at the proxies, or at one address. */
  readonly targets: Readonly<Record<string, 'proxies' | { readonly address: string }>>;
}

export interface NameServer {
  readonly node: string;
  readonly name: string;
  /** Empty if the zone is public and the node has only private addresses. */
  readonly addresses: readonly string[];
}

export interface PublicProxy {
  readonly node: string;
  /** The node's topology zone. */
  readonly site: string;
  readonly isReady: boolean;
  readonly internal: string;
  readonly ipv4: string;
  /** Those that answers may contain. */
  readonly addresses: readonly string[];
}

export interface PublicHost {
  readonly kind: 'host';
  /** A name in the zone, or a wildcard. */
  readonly name: string;
  /** The first one that the zone may publish applies. */
  readonly routes: readonly PublicRoute[];
}

export interface PublicRoute {
  /** A key of `PublicZone.targets`. */
  readonly target: string;
  /** Its Entrance admits only private addresses. */
  readonly isInternal: boolean;
  /** The backends, as `namespace/name`. */
  readonly services: readonly string[];
}

/** A TXT record for a DNS-01 challenge. */
export interface PublicChallenge {
  readonly kind: 'challenge';
  readonly name: string;
  readonly value: string;
}

/** Empty on a node that is no name server. */
export interface PublicDnsReport {
  /** The values that it serves. Absent if it does not listen. */
  readonly challenges?: readonly string[];
  readonly problem?: string;
}

export function isInZone(zone: string, name: string): boolean {
  return name === zone || name.endsWith(`.${zone}`);
}

/** The names of challenges need no reservation, because a host name cannot contain an underscore. */
export function isReservedName(zone: string, name: string): boolean {
  return isInZone(`ns.${zone}`, name) || isInZone(`sites.${zone}`, name);
}

/** The name of a node or topology zone as one DNS label. */
export function dnsLabelOf(name: string): string {
  return name
    .toLowerCase()
    .replaceAll(/[^a-z0-9]/g, '-')
    .slice(0, 63)
    .replace(/-+$/, '');
}

/** Where the TXT record for a host is served. A host outside the zone needs a CNAME record that leads there. */
export function challengeName(zone: string, namespace: string, host: string): string {
  const base = host.replace(/^\*\./, '');
  return isInZone(zone, base) ? `_acme-challenge.${base}` : `${namespace}._acme-challenge.${zone}`;
}

export function isNameServer({ metadata }: Pick<Node, 'metadata'>): boolean {
  return metadata.labels?.[publicDnsLabel] === 'true';
}

/** The addresses of a node that the zone may contain. */
export function addressesInZone(node: Node, { isPrivate }: Pick<PublicZone, 'isPrivate'>): readonly string[] {
  const { ipv4 = [], ipv6 = [] } = publishedAddresses(node) ?? {};
  return [ipv4, ipv6].flat().filter((address) => isPrivate || !isPrivateRange(address));
}

export function zoneServers(zone: string, nodes: readonly Node[]): Pick<PublicZone, 'isPrivate' | 'nameServers'> {
  const labelled = nodes.filter(isNameServer);
  const isPrivate = labelled.every((node) => addressesInZone(node, { isPrivate: false }).length === 0);
  const nameServers = labelled.map((node) => {
    const { name = '' } = node.metadata;
    return { node: name, name: `${dnsLabelOf(name)}.ns.${zone}`, addresses: addressesInZone(node, { isPrivate }) };
  });
  return { isPrivate, nameServers: nameServers.sort((left, right) => (left.node < right.node ? -1 : 1)) };
}
