import { deepEqual, type HostPattern, PersistentMap, type Resumable } from '@berth/api';
import type { CompiledIngress, HostPart } from '../ingress/ingress-compiler.ts';
import {
  changedHosts,
  type HostClaim,
  type HostOwner,
  type HostRecord,
  hostOwners,
  recordedHosts,
} from '../inputs/host-claims.ts';
import { ingressWildcardOf, isWildcard } from '../inputs/host-patterns.ts';
import { comparePrecedence } from '../inputs/route-inputs.ts';
import { resumable, type Step, type StepView } from '../inputs/step-cache.ts';
import { allFragments } from './cluster-fragments.ts';
import { listenerClaims } from './gateway-hosts.ts';
import type { NamespaceFragment } from './namespace-fragment.ts';

/** An Ingress that names a host. */
interface Claimant {
  readonly source: CompiledIngress;
  /** The position in `source.parts`. */
  readonly at: number;
}

interface ClaimState {
  readonly fragments: PersistentMap<NamespaceFragment>;
  readonly recorded: HostRecord;
  /** By host, in the order of precedence. */
  readonly claimants: PersistentMap<readonly Claimant[]>;
  readonly ofListeners: ReadonlyMap<HostPattern, readonly HostClaim[]>;
  readonly owners: PersistentMap<HostOwner>;
}

const comparedGuestsMax = 100;

/** Decides again only about the hosts whose claims or entries in the record have changed. */
export const claimState: Step<ClaimState> = resumable(function* (view, previous) {
  const [fragments, recorded] = [view.result(allFragments).byNamespace, recordedHosts(view)];
  const { claimants: before = new PersistentMap<readonly Claimant[]>(), owners = new PersistentMap<HostOwner>() } =
    previous ?? {};
  const ofListeners = view.result(listenerClaims);
  yield;
  const listened =
    ofListeners === previous?.ofListeners ? [] : [...ofListeners.keys(), ...(previous?.ofListeners.keys() ?? [])];
  const namespaces = fragments.changedKeys(previous?.fragments);
  const sourcesIn = (state: typeof fragments | undefined) =>
    new Set(namespaces.flatMap((each) => state?.get(each)?.ingresses ?? []));
  const claimants = yield* withSources(before, sourcesIn(previous?.fragments), sourcesIn(fragments));
  const hosts = new Set([
    ...claimants.changedKeys(before).filter((host) => !asksTheSame(before.get(host), claimants.get(host))),
    ...listened.filter((host) => !deepEqual(ofListeners.get(host), previous?.ofListeners.get(host))),
    ...changedHosts(previous?.recorded.ingress ?? {}, recorded.ingress),
    ...changedHosts(previous?.recorded.listener ?? {}, recorded.listener),
  ]);
  if (hosts.values().some(isWildcard))
    for (const host of [...claimants.keys(), ...ofListeners.keys()])
      if (hosts.has(ingressWildcardOf(host) ?? '')) hosts.add(host);
  yield;
  const relevant = [...new Set([...hosts].flatMap((host) => [host, ingressWildcardOf(host) ?? host]))];
  yield;
  const claims = [
    ...relevant
      .flatMap((host) => claimants.get(host) ?? [])
      .sort(compareClaimants)
      .map(ingressClaim),
    ...relevant.flatMap((host) => ofListeners.get(host) ?? []),
  ];
  yield;
  const decided = hostOwners(recorded, claims);
  yield;
  const changes = hosts
    .values()
    .filter((host) => !isSameOwner(owners.get(host), decided.get(host)))
    .map((host) => [host, decided.get(host)] as const);
  return { fragments, recorded, claimants, ofListeners, owners: yield* owners.withResumably(changes) };
});

/** The result is the same value until the owner of a host, or the sum of its claims, changes. */
export function allHostOwners(view: StepView): PersistentMap<HostOwner> {
  return view.result(claimState).owners;
}

export function ingressClaim({ at, source: { namespace, parts, sharedWith } }: Claimant): HostClaim {
  const { host, isRouted, requests } = parts[at] as HostPart;
  return { namespace, host, by: isRouted ? 'rule' : 'tls', orders: requests.length > 0, sharedWith };
}

function compareClaimants(left: Claimant, right: Claimant): number {
  return comparePrecedence(left.source.ingress, right.source.ingress) || left.at - right.at;
}

function* withSources(
  claimants: ClaimState['claimants'],
  before: ReadonlySet<CompiledIngress>,
  after: ReadonlySet<CompiledIngress>,
): Resumable<ClaimState['claimants']> {
  const [removed, added] = [before.difference(after), after.difference(before)];
  const lists = new Map<HostPattern, Claimant[]>();
  for (const { hosts } of [...removed, ...added])
    for (const host of hosts)
      if (!lists.has(host)) lists.set(host, claimants.get(host)?.filter(({ source }) => !removed.has(source)) ?? []);
  for (const source of added)
    for (const [at, { host }] of source.parts.entries()) lists.get(host)?.push({ source, at });
  return yield* claimants.withResumably(
    lists.entries().map(([host, list]) => [host, list.length === 0 ? undefined : list.sort(compareClaimants)] as const),
  );
}

function isSameSet(left: ReadonlySet<string>, right: ReadonlySet<string> | undefined): boolean {
  // Comparing long lists for each host of an Ingress would cost more than deciding again.
  return left === right || (left.size === right?.size && left.size <= comparedGuestsMax && left.isSubsetOf(right));
}

function asksTheSame(before: readonly Claimant[] = [], after: readonly Claimant[] = []): boolean {
  return (
    before.length === after.length &&
    before.every((old, index) => {
      const now = after[index] as Claimant;
      return (
        compareClaimants(old, now) === 0 &&
        ingressClaim(old).by === ingressClaim(now).by &&
        ingressClaim(old).orders === ingressClaim(now).orders &&
        isSameSet(old.source.sharedWith, now.source.sharedWith)
      );
    })
  );
}

function isSameOwner(before: HostOwner | undefined, after: HostOwner | undefined): boolean {
  if (before === undefined || after === undefined) return before === after;
  return (
    before.namespace === after.namespace &&
    before.reservesNames === after.reservesNames &&
    isSameSet(before.by, after.by) &&
    before.guests.length === after.guests.length &&
    before.guests.every((names, at) => isSameSet(names, after.guests[at]))
  );
}
