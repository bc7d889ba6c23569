import type { HostPattern, PersistentMap } from '@berth/api';
import { type ClaimRecord, claimRecord } from '../../claim-record.ts';
import { everyHost, ingressWildcardOf, isWildcard } from './host-patterns.ts';
import { type RouteView, systemConfigMap, systemNamespace } from './route-inputs.ts';

/**
 * The ConfigMaps in `kube-system` that store the record of host owners, by the kind of object that names the host. Age
 * cannot decide alone, because an old object can be changed to name any host.
 */
export const hostRecordNames = { ingress: 'berth-ingress-hosts', listener: 'berth-listener-hosts' } as const;
export type HostRecord = Readonly<Record<keyof typeof hostRecordNames, ClaimRecord>>;

export interface HostClaim {
  readonly namespace: string;
  readonly host: HostPattern;
  /** A rule of an Ingress, only a TLS entry of an Ingress, or a listener or its route. */
  readonly by: 'rule' | 'tls' | 'listener';
  /** It requests a certificate from ACME. */
  readonly orders?: boolean;
  /** The namespaces with which it shares the host. `*` means all. */
  readonly sharedWith?: ReadonlySet<string>;
}

/** A namespace, with the sum of its claims for one host. */
export interface HostOwner {
  readonly namespace: string;
  readonly by: ReadonlySet<HostClaim['by']>;
  readonly guests: readonly ReadonlySet<string>[];
  /** As a wildcard, it keeps the free names below it from other namespaces. */
  readonly reservesNames: boolean;
}

/** `route` includes the answers of public DNS, and `certify` the responses to ACME challenges. */
export type HostRight = 'takeNameBelow' | 'route' | 'certify';

type Owners = Pick<ReadonlyMap<HostPattern, HostOwner>, 'get'>;

/** Decides every use of a host. */
export function hasRight(owners: Owners, namespace: string, right: HostRight, host: HostPattern): boolean {
  const owner = owners.get(host);
  if (owner === undefined) return right === 'takeNameBelow';
  if (owner.namespace === namespace) return true;
  const lists = (name: string) => owner.guests.some((names) => names.has(name));
  const isGuest = lists(namespace) || lists('*');
  if (right === 'takeNameBelow') return isGuest || !owner.reservesNames;
  if (!isWildcard(host) || host === everyHost || namespace === systemNamespace) return isGuest;
  // A wildcard's rules and certificate also apply to the names that other guests take later, or release.
  return right === 'route' && lists(namespace);
}

/** Whether the host has no owner, and the namespace could take it. */
export function isFreeFor(owners: Owners, namespace: string, host: HostPattern): boolean {
  return owners.get(host) === undefined && hasRight(owners, namespace, 'takeNameBelow', ingressWildcardOf(host) ?? '');
}

/** The wildcard certificates of administrators may serve every host. */
function reservesNames({ by, namespace, orders }: HostClaim): boolean {
  return by === 'rule' || (orders === true && namespace !== systemNamespace);
}

/**
 * A namespace keeps a host while it has any claim for it. A free host goes to the first of `claims`. The owner of a host
 * depends only on the claims for that host and for its wildcard.
 */
export function hostOwners(recorded: HostRecord, claims: readonly HostClaim[]): Map<HostPattern, HostOwner> {
  const owners = new Map<HostPattern, HostOwner>();
  const byClaimant = Map.groupBy(claims, ({ host, namespace }) => `${host} ${namespace}`);
  const assign = (gets: (claim: HostClaim) => boolean): void => {
    for (const claim of claims) {
      const { host, namespace } = claim;
      if (owners.has(host) || !gets(claim)) continue;
      const own = byClaimant.get(`${host} ${namespace}`) as HostClaim[];
      owners.set(host, {
        namespace,
        by: new Set(own.map(({ by }) => by)),
        guests: own.flatMap(({ sharedWith }) => (sharedWith?.size ? [sharedWith] : [])),
        reservesNames: own.some(reservesNames),
      });
    }
  };
  // If 0.2.0 has stored two owners for a host, that of the listener came first.
  for (const part of [recorded.listener, recorded.ingress])
    assign(({ host, namespace }) => part[recordKey(host)] === namespace);
  assign(({ by, host, namespace }) => (by === 'rule' || !isWildcard(host)) && isFreeFor(owners, namespace, host));
  assign(({ host }) => isWildcard(host));
  return owners;
}

/** Whether the rules of another namespace's wildcard would get the requests for which the host has no rules. */
export function hasForeignWildcard(owners: Owners, host: HostPattern): boolean {
  const own = owners.get(host);
  // A wildcard that names only a certificate gets no requests.
  if (own === undefined || (isWildcard(host) && !own.by.has('rule') && !own.by.has('listener'))) return false;
  for (const wider of [ingressWildcardOf(host) ?? '', everyHost].flatMap((each) => owners.get(each) ?? [])) {
    const isForeign = wider.namespace !== own.namespace;
    if (wider.by.has('rule') || (isForeign && wider.guests.length > 0)) return isForeign;
  }
  return false;
}

export function recordedHosts(view: RouteView): HostRecord {
  const dataOf = (name: string) => systemConfigMap(view, name)?.data ?? {};
  return { ingress: dataOf(hostRecordNames.ingress), listener: dataOf(hostRecordNames.listener) };
}

export function hostRecord(owners: PersistentMap<HostOwner>): HostRecord {
  const partOf = (...kinds: readonly HostClaim['by'][]) =>
    claimRecord(
      [...owners]
        .filter(([, { by }]) => kinds.some((kind) => by.has(kind)))
        .map(([host, { namespace }]) => [recordKey(host), namespace]),
    );
  return { ingress: partOf('rule', 'tls'), listener: partOf('listener') };
}

/** The hosts whose entries differ between two versions of a ConfigMap. */
export function changedHosts(before: ClaimRecord, after: ClaimRecord): readonly HostPattern[] {
  const keys: string[] = [];
  if (before === after) return keys;
  for (const key in after) if (before[key] !== after[key]) keys.push(key);
  for (const key in before) if (!Object.hasOwn(after, key)) keys.push(key);
  return keys.map((key) => key.replace('_', '*'));
}

/** The entries of a ConfigMap for these hosts, and for the wildcards that cover them. */
export function recordedOwners(
  part: ClaimRecord,
  hosts: readonly HostPattern[],
): readonly Pick<HostClaim, 'host' | 'namespace'>[] {
  return hosts
    .flatMap((host) => [host, ingressWildcardOf(host) ?? host])
    .filter((host) => Object.hasOwn(part, recordKey(host)))
    .map((host) => ({ host, namespace: part[recordKey(host)] as string }));
}

/** A ConfigMap key cannot contain `*`, and a host name cannot contain `_`. */
function recordKey(host: HostPattern): string {
  return host.replace('*', '_');
}
