import { type HostPattern, PersistentMap } from '@berth/api';
import type { CertificateRequest } from '../certificates/certificate-requests.ts';
import type { CompiledRoute } from '../gateway/gateway-routes.ts';
import { dnsZone, namespaceOf } from '../inputs/route-inputs.ts';
import { isIdentical, resumable, type Step, type StepView } from '../inputs/step-cache.ts';
import { allHostOwners } from './claim-state.ts';
import { gatewayHosts } from './gateway-hosts.ts';
import { type MergedGateways, mergedGateways } from './gateway-merge.ts';
import { type HostRefusals, hostRefusals } from './host-refusals.ts';
import { type MergedIngresses, mergedIngresses, type PlacedIngress } from './ingress-merge.ts';

/** An Ingress after the merge. Its warnings include why ACME refuses a certificate. */
export interface IngressReport extends PlacedIngress {
  /** The key of the certificate that clients get, by host. */
  readonly certificates: ReadonlyMap<HostPattern, string>;
  /** Those that its namespace may make. */
  readonly requests: readonly CertificateRequest[];
}

/** It is the same value until the result for one of the namespace's Ingresses or routes changes. */
export interface NamespaceResult {
  readonly reports: readonly IngressReport[];
  readonly routes: readonly CompiledRoute[];
  /** For each route. */
  readonly omissions: readonly (string | undefined)[];
  readonly dnsRefusals: readonly (string | undefined)[];
}

interface Results {
  readonly ingresses: MergedIngresses;
  readonly omissions: MergedGateways['omissions'];
  readonly owners: HostRefusals;
  /** For each route with a host to which public DNS does not lead: a text that changes with the causes. */
  readonly dnsRefusals: ReadonlyMap<CompiledRoute, string>;
  readonly byNamespace: PersistentMap<NamespaceResult>;
}

export function allHostRefusals(view: StepView): HostRefusals {
  return hostRefusals(view.result(allHostOwners), dnsZone(view));
}

function routeDnsRefusals(view: StepView): Results['dnsRefusals'] {
  const owners = view.result(allHostRefusals);
  const refusals = new Map<CompiledRoute, string>();
  for (const { host, namespace, route } of view.result(gatewayHosts))
    if (route !== undefined && owners.dnsRefusal(namespace, host) !== undefined)
      refusals.set(route, `${refusals.get(route) ?? owners.zone} ${namespace}/${host}`);
  return refusals;
}

export const namespaceResults: Step<Results> = resumable(function* (view, previous) {
  const [ingresses, owners] = [view.result(mergedIngresses), view.result(allHostRefusals)];
  const { omissions } = view.result(mergedGateways);
  const dnsRefusals = view.result(routeDnsRefusals);
  yield;
  const { byNamespace, fragments, hosts } = ingresses;
  const merged = hosts.changedKeys(previous?.ingresses.hosts).flatMap((host) => hosts.get(host)?.uses ?? []);
  const mergedSources = new Set(merged.map(({ source }) => source));
  const omitted = omissions === previous?.omissions ? [] : [...omissions.keys(), ...(previous?.omissions.keys() ?? [])];
  const refused = [...dnsRefusals.keys(), ...(previous?.dnsRefusals.keys() ?? [])].filter(
    (route) => dnsRefusals.get(route) !== previous?.dnsRefusals.get(route),
  );
  const reassigned = owners.changedHosts(previous?.owners);
  const namespaces = new Set([
    ...fragments.changedKeys(previous?.ingresses.fragments),
    ...byNamespace.changedKeys(previous?.ingresses.byNamespace),
    ...merged.map(({ source }) => source.namespace),
    ...[...omitted, ...refused].map(({ route }) => namespaceOf(route)),
    ...reassigned.flatMap((host) => hosts.get(host)?.uses ?? []).map(({ source }) => source.namespace),
  ]);
  yield;
  const resultOf = (namespace: string): NamespaceResult | undefined => {
    const [before, routes] = [previous?.byNamespace.get(namespace), fragments.get(namespace)?.routes];
    if (routes === undefined) return undefined;
    const known = new Map(before?.reports.map((report) => [report.usable, report]));
    const reports = (byNamespace.get(namespace) ?? []).map((placed) => {
      const old = mergedSources.has(placed.source) ? undefined : known.get(placed.usable);
      const isCurrent = placed.usable.every(
        ({ host }) =>
          owners === previous?.owners ||
          (owners.zone === previous?.owners.zone &&
            owners.refusal(namespace, host) === previous?.owners.refusal(namespace, host)),
      );
      return old !== undefined && isCurrent ? old : reportOf(placed, hosts, owners);
    });
    const result = {
      reports,
      routes,
      omissions: routes.map((route) => omissions.get(route)),
      dnsRefusals: routes.map((route) => dnsRefusals.get(route)),
    };
    const fields = ['reports', 'routes', 'omissions', 'dnsRefusals'] as const;
    return fields.every((field) => isIdentical(before?.[field], result[field])) ? before : result;
  };
  const changes = namespaces.values().map((namespace) => [namespace, resultOf(namespace)] as const);
  return {
    ingresses,
    omissions,
    dnsRefusals,
    owners,
    byNamespace: yield* (previous?.byNamespace ?? new PersistentMap<NamespaceResult>()).withResumably(changes),
  };
});

function reportOf(placed: PlacedIngress, hosts: MergedIngresses['hosts'], owners: HostRefusals): IngressReport {
  const { source, usable } = placed;
  const outcomes = usable.map(({ host, isRouted }) => {
    const { certificate, requests = [], warnings = [] } = hosts.get(host)?.outcomes.get(source) ?? {};
    const refusal =
      requests.length > 0
        ? owners.refusal(source.namespace, host)
        : isRouted
          ? owners.dnsRefusal(source.namespace, host)
          : undefined;
    return { host, certificate, refusal, warnings, requests: refusal === undefined ? requests : [] };
  });
  const refusals = outcomes.flatMap(({ refusal }) => refusal ?? []);
  return {
    ...placed,
    warnings: [...refusals, ...placed.warnings, ...outcomes.flatMap(({ warnings }) => [...warnings])],
    requests: outcomes.flatMap(({ requests }) => requests),
    certificates: new Map(outcomes.flatMap(({ certificate, host }) => (certificate ? [[host, certificate]] : []))),
  };
}
