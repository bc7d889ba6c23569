import {
  type HostPattern,
  type Ingress,
  PersistentMap,
  type Resumable,
  type RouteTableEntry,
  type Stored,
} from '@berth/api';
import { CountedMap } from '../../counted-map.ts';
import { type EntranceEffects, entranceEffects } from '../entrances/entrance-effects.ts';
import { allEntrances, type EntranceSettings } from '../entrances/entrances.ts';
import { type CompiledIngress, shareHostsAnnotation } from '../ingress/ingress-compiler.ts';
import { type HostOwner, hasForeignWildcard, hasRight } from '../inputs/host-claims.ts';
import { everyHost, isWildcard } from '../inputs/host-patterns.ts';
import { comparePrecedence } from '../inputs/route-inputs.ts';
import { isIdentical, resumable, type Step, type StepView } from '../inputs/step-cache.ts';
import { claimState } from './claim-state.ts';
import { type HostUse, type MergedHost, mergeHost } from './host-merge.ts';
import type { NamespaceFragment } from './namespace-fragment.ts';
import { hasWildcardCertificate, isOffered, wildcardCertificates } from './wildcard-certificates.ts';

/** An Ingress of the built-in controller, with the hosts that it may use and with what is wrong with it. */
export interface PlacedIngress {
  readonly ingress: Stored<Ingress>;
  readonly source: CompiledIngress;
  readonly usable: CompiledIngress['parts'];
  /** Any error keeps the whole Ingress from being served. */
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

interface Placements {
  readonly fragments: PersistentMap<NamespaceFragment>;
  readonly owners: PersistentMap<HostOwner>;
  readonly byNamespace: PersistentMap<readonly PlacedIngress[]>;
}

interface Host extends MergedHost {
  readonly uses: readonly HostUse[];
  /** The other values that it was merged from. */
  readonly inputs: readonly unknown[];
}

export interface MergedIngresses extends Placements {
  readonly hosts: PersistentMap<Host>;
  /** The entries of all hosts. */
  readonly entries: CountedMap<RouteTableEntry>;
  /** The names of the Entrances that have an Ingress. */
  readonly entrances: CountedMap<true>;
  /** The settings of those Entrances. */
  readonly listening: readonly EntranceSettings[];
  readonly effects: ReadonlyMap<string, EntranceEffects>;
}

/** A warning does not name a host's owner: readers of one namespace must not learn the names of another. */
export function ingressReport(owners: PersistentMap<HostOwner>, source: CompiledIngress): PlacedIngress {
  const { errors, faults, ingress, namespace, parts } = source;
  const warnings = [...faults, ...source.warnings];
  const usable = parts.filter(({ host, isRouted, requests }) => {
    if (hasRight(owners, namespace, 'route', host)) return true;
    const subject = host === everyHost ? 'the rule for all hosts' : `host ${host}`;
    const how = isWildcard(host) && host !== everyHost ? `its routes by naming ${namespace} in` : 'it with';
    if (isRouted || !isWildcard(host) || requests.length > 0)
      warnings.push(`${subject} belongs to another namespace, which can share ${how} ${shareHostsAnnotation}`);
    return false;
  });
  if (parts.length === 0 || usable.some(({ isRouted }) => isRouted))
    return { ingress, source, errors, warnings, usable };
  return { ingress, source, errors: [...errors, 'none of its hosts is available'], warnings, usable: [] };
}

const placements: Step<Placements> = resumable(function* (view, previous) {
  const { claimants, owners, fragments } = view.result(claimState);
  yield;
  const reassigned = owners.changedKeys(previous?.owners).flatMap((host) => claimants.get(host) ?? []);
  const affected = new Set(reassigned.map(({ source }) => source));
  const namespaces = new Set([
    ...fragments.changedKeys(previous?.fragments),
    ...affected.values().map(({ namespace }) => namespace),
  ]);
  const changes = namespaces.values().map((namespace) => {
    const before = previous?.byNamespace.get(namespace);
    const known = new Map(before?.map((each) => [each.source, each]));
    const placed = fragments.get(namespace)?.ingresses.map((source) => {
      const old = known.get(source);
      const now = old !== undefined && !affected.has(source) ? old : ingressReport(owners, source);
      return old !== undefined && isIdentical(old.usable, now.usable) && isIdentical(old.warnings, now.warnings)
        ? old
        : now;
    });
    return [namespace, isIdentical(before, placed) ? before : placed] as const;
  });
  return {
    fragments,
    owners,
    byNamespace: yield* (previous?.byNamespace ?? new PersistentMap<readonly PlacedIngress[]>()).withResumably(changes),
  };
});

function allEffects(view: StepView): MergedIngresses['effects'] {
  return new Map(view.result(allEntrances).map(({ name }) => [name, view.result(entranceEffects, name)]));
}

/** Decides which namespace gets each host, and merges the hosts that a change affects. */
export const mergedIngresses: Step<MergedIngresses> = resumable(function* (view, previous) {
  const [placed, effects] = [view.result(placements), view.result(allEffects)];
  const settings = view.result(allEntrances);
  yield;
  const {
    hosts = new PersistentMap<Host>(),
    entries = new CountedMap<RouteTableEntry>(),
    entrances = new CountedMap<true>(),
  } = previous ?? {};
  const namespaces = placed.byNamespace.changedKeys(previous?.byNamespace);
  const ingressesOf = (state: Placements | undefined) =>
    new Set(namespaces.flatMap((each) => state?.byNamespace.get(each) ?? []));
  const [before, after] = [ingressesOf(previous), ingressesOf(placed)];
  const [removed, added] = [[...before.difference(after)], [...after.difference(before)]];
  const uses = changedUses(hosts, removed, added);
  yield;
  const entrancesOf = (list: typeof added) => [list.map(({ source }) => [source.entrance.name, true] as const)];
  const used = entrances.replacing(entrancesOf(removed), entrancesOf(added));
  const listening = settings.filter(({ name }) => used.values.has(name));
  // The certificate of a wildcard also serves the other hosts of its namespace, and those of its guests.
  const wildcards = [...removed, ...added].filter(({ source }) => hasWildcardCertificate(source));
  const reassigned = placed.owners.changedKeys(previous?.owners);
  const affectsAll =
    effects !== previous?.effects ||
    !isIdentical(previous.listening, listening) ||
    reassigned.some(isWildcard) ||
    wildcards.some(({ source }) => isOffered(source));
  const neighbours = wildcards.length > 0 ? [...after].flatMap(({ source }) => source.hosts) : [];
  const merge = hostMerger(placed, effects, listening);
  const names = new Set([...uses.keys(), ...reassigned, ...(affectsAll ? placed.owners.keys() : neighbours)]);
  const results = new Map<HostPattern, Host | undefined>();
  for (const host of names) results.set(host, yield* merge(host, hosts.get(host), uses.get(host)));
  const merged = yield* hosts.withResumably(results);
  const changed = merged.changedKeys(hosts);
  const entriesOf = (state: typeof hosts) => changed.map((host) => state.get(host)?.entries ?? []);
  return {
    ...placed,
    effects,
    hosts: merged,
    entries: yield* entries.replacingResumably(entriesOf(hosts), entriesOf(merged)),
    entrances: used,
    listening,
  };
});

function changedUses(
  hosts: PersistentMap<Host>,
  removed: readonly PlacedIngress[],
  added: readonly PlacedIngress[],
): ReadonlyMap<HostPattern, readonly HostUse[]> {
  const gone = new Set(removed.map(({ source }) => source));
  const uses = new Map<HostPattern, HostUse[]>();
  for (const { usable } of [...removed, ...added])
    for (const { host } of usable)
      if (!uses.has(host)) uses.set(host, hosts.get(host)?.uses.filter(({ source }) => !gone.has(source)) ?? []);
  for (const { source, usable } of added) for (const part of usable) uses.get(part.host)?.push({ source, part });
  return uses;
}

/** A host whose inputs are the same keeps its entries, so that they are not sent again. */
function hostMerger(placed: Placements, effects: MergedIngresses['effects'], listening: MergedIngresses['listening']) {
  const certificatesOf = wildcardCertificates(placed.owners, placed.fragments);
  const effectsOf = (name: string) => effects.get(name) as EntranceEffects;
  return function* (
    host: HostPattern,
    known: Host | undefined,
    changed: readonly HostUse[] | undefined,
  ): Resumable<Host | undefined> {
    yield;
    const [owner, wildcards] = [placed.owners.get(host)?.namespace, certificatesOf(host)];
    const certificates = [wildcards.covering, wildcards.fallback];
    const closedAt = hasForeignWildcard(placed.owners, host) ? listening : [];
    const inputs = [
      owner,
      effects,
      ...closedAt,
      ...certificates.flatMap((each) => [each?.key, each?.source.entries[each.key]]),
    ];
    if (changed === undefined && isIdentical(known?.inputs, inputs)) return known;
    const isGuest = ({ source }: HostUse): number => Number(source.namespace !== owner);
    const uses = (changed ?? known?.uses ?? []).toSorted(
      (left, right) => isGuest(left) - isGuest(right) || comparePrecedence(left.source.ingress, right.source.ingress),
    );
    return uses.length + closedAt.length === 0
      ? undefined
      : { uses, inputs, ...(yield* mergeHost({ host, uses, closedAt, ...wildcards, effectsOf })) };
  };
}
