import { type HostPattern, PersistentMap } from '@berth/api';
import type { ClaimRecord } from '../../claim-record.ts';
import type { CompiledIngress } from '../ingress/ingress-compiler.ts';
import {
  changedHosts,
  type HostClaims,
  type HostOwner,
  hostClaims,
  hostOwners,
  recordedHosts,
} from '../inputs/host-claims.ts';
import { ingressWildcardOf, isWildcard } from '../inputs/host-patterns.ts';
import { comparePrecedence } from '../inputs/route-inputs.ts';
import { incremental, type Step, type StepView } from '../inputs/step-cache.ts';
import { allFragments } from './cluster-fragments.ts';
import type { NamespaceFragment } from './namespace-fragment.ts';

/** An Ingress that names a host. */
interface Claimant {
  readonly source: CompiledIngress;
  /** The position in `source.parts`. */
  readonly at: number;
}

interface ClaimState {
  readonly fragments: PersistentMap<NamespaceFragment>;
  readonly recorded: ClaimRecord;
  /** By host, in the order of precedence. */
  readonly claimants: PersistentMap<readonly Claimant[]>;
  readonly claims: HostClaims;
}

const comparedGuestsMax = 100;
const noClaims = hostClaims(new PersistentMap());

/** Decides again only about the hosts whose Ingresses or entries in the record have changed. */
export const claimState: Step<ClaimState> = incremental((view, previous) => {
  const [fragments, recorded] = [view.result(allFragments).byNamespace, recordedHosts(view)];
  const { claimants: before = new PersistentMap<readonly Claimant[]>(), claims = noClaims } = previous ?? {};
  const namespaces = fragments.changedKeys(previous?.fragments);
  const sourcesIn = (state: typeof fragments | undefined) =>
    new Set(namespaces.flatMap((each) => state?.get(each)?.ingresses ?? []));
  const claimants = withSources(before, sourcesIn(previous?.fragments), sourcesIn(fragments));
  const hosts = new Set([
    ...claimants.changedKeys(before).filter((host) => !asksTheSame(before.get(host), claimants.get(host))),
    ...changedHosts(previous?.recorded ?? {}, recorded),
  ]);
  if (hosts.values().some(isWildcard))
    for (const host of claimants.keys()) if (hosts.has(ingressWildcardOf(host) ?? '')) hosts.add(host);
  const decided = decide(recorded, claimants, hosts);
  const changes = hosts.values().filter((host) => !isSameOwner(claims.owners.get(host), decided.get(host)));
  const owners = claims.owners.with(changes.map((host) => [host, decided.get(host)] as const));
  return { fragments, recorded, claimants, claims: owners === claims.owners ? claims : hostClaims(owners) };
});

/** The result is the same value until the owner or the guests of a host change. */
export function ingressClaims(view: StepView): HostClaims {
  return view.result(claimState).claims;
}

function compareClaimants(left: Claimant, right: Claimant): number {
  return comparePrecedence(left.source.ingress, right.source.ingress) || left.at - right.at;
}

function withSources(
  claimants: ClaimState['claimants'],
  before: ReadonlySet<CompiledIngress>,
  after: ReadonlySet<CompiledIngress>,
): ClaimState['claimants'] {
  const [removed, added] = [before.difference(after), after.difference(before)];
  const lists = new Map<HostPattern, Claimant[]>();
  for (const { hosts } of [...removed, ...added])
    for (const host of hosts)
      if (!lists.has(host)) lists.set(host, claimants.get(host)?.filter(({ source }) => !removed.has(source)) ?? []);
  for (const source of added)
    for (const [at, { host }] of source.parts.entries()) lists.get(host)?.push({ source, at });
  return claimants.with(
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
        old.source.parts[old.at]?.isRouted === now.source.parts[now.at]?.isRouted &&
        isSameSet(old.source.sharedWith, now.source.sharedWith)
      );
    })
  );
}

function isSameOwner(before: HostOwner | undefined, after: HostOwner | undefined): boolean {
  if (before === undefined || after === undefined) return before === after;
  return (
    before.namespace === after.namespace &&
    before.isUnrouted === after.isUnrouted &&
    before.guests.length === after.guests.length &&
    before.guests.every((names, at) => isSameSet(names, after.guests[at]))
  );
}

function decide(recorded: ClaimRecord, claimants: ClaimState['claimants'], hosts: ReadonlySet<HostPattern>) {
  const relevant = new Set([...hosts].flatMap((host) => [host, ingressWildcardOf(host) ?? host]));
  const ordered = [...relevant].flatMap((host) => claimants.get(host) ?? []).sort(compareClaimants);
  return hostOwners(
    recorded,
    ordered.map(({ at, source: { namespace, parts, sharedWith } }) => ({
      namespace,
      sharedWith,
      parts: parts.slice(at, at + 1),
    })),
  );
}
