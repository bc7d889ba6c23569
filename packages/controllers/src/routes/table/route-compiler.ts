import { completed, PersistentMap, type RouteTable, type RouteTableEntry } from '@berth/api';
import { gatewayResources, type PublicHost } from '@berth/api/ingress';
import type { AnyObject } from '../../controller.ts';
import type { RouteCompiler, ServiceAddress } from '../../proxy/proxy-service-controller.ts';
import { type CertificateRequest, mergedRequests } from '../certificates/certificate-requests.ts';
import { entranceEffects, entranceEntries } from '../entrances/entrance-effects.ts';
import { allEntrances, type EntranceSettings } from '../entrances/entrances.ts';
import { backendPolicies, type CompiledPolicy } from '../gateway/backend-tls.ts';
import type { CompiledGateway } from '../gateway/gateway-listeners.ts';
import type { CompiledRoute } from '../gateway/gateway-routes.ts';
import {
  certificatePrefix,
  comparePrecedence,
  namespaceOf,
  type RouteView,
  routeInputs,
  type TableDraft,
} from '../inputs/route-inputs.ts';
import { readsPods } from '../inputs/service-reach.ts';
import { resumable, type Step, StepPass, type StepView } from '../inputs/step-cache.ts';
import { challengeEntries } from './challenge-entries.ts';
import { allRoutes } from './cluster-fragments.ts';
import { allGateways } from './gateway-hosts.ts';
import { type MergedGateways, mergedGateways } from './gateway-merge.ts';
import type { HostRefusals } from './host-refusals.ts';
import { mergedIngresses } from './ingress-merge.ts';
import { allHostRefusals, type IngressReport, type NamespaceResult, namespaceResults } from './namespace-results.ts';
import { inSlices, isStepReady } from './paced-compilation.ts';
import { zoneHosts } from './zone-hosts.ts';

type Entries = PersistentMap<RouteTableEntry>;

/**
 * The route table, and everything that the statuses are made from. `table`, `requests` and `ingresses.reports` are built
 * on first use, in time proportional to all routes. Code that runs for each change uses `entries` and `namespaces`.
 */
export interface Compilation extends MergedGateways {
  readonly entries: Entries;
  readonly table: RouteTable;
  readonly namespaces: PersistentMap<NamespaceResult>;
  readonly ingresses: { readonly reports: readonly IngressReport[] };
  readonly gateways: readonly CompiledGateway[];
  readonly routes: readonly CompiledRoute[];
  readonly policies: readonly CompiledPolicy[];
  readonly owners: HostRefusals;
  readonly dnsRefusals: ReadonlyMap<CompiledRoute, string>;
  readonly publicHosts: PersistentMap<PublicHost>;
  readonly requests: readonly CertificateRequest[];
  /** Why a Gateway or ListenerSet gets no certificate that it requests, by host. */
  readonly refusedCertificates: ReadonlyMap<AnyObject, ReadonlyMap<string, string>>;
  /** What the Entrances require of the proxy's Services, by the `gateway` of their frontends. */
  readonly addresses: ReadonlyMap<string | undefined, ServiceAddress>;
}

/**
 * Compiles the Ingresses and Gateway API objects of the built-in controller. An invalid object affects only itself. The
 * result is the same value until an object changes that the compiler has read.
 */
export function compileRoutes(view: RouteView): Compilation {
  const compilation = completed(inSlices(() => new StepPass(view), mergeFragments));
  new StepPass(view).dropUnused(mergeFragments);
  return compilation;
}

/** Whether `compileRoutes` returns at once. A server asks first, so that a long compilation yields to other work. */
export function areRoutesCompiled(view: RouteView, onCompiled: () => void): boolean {
  return isStepReady(view, mergeFragments, onCompiled);
}

export function untilRoutesCompiled(view: RouteView): Promise<void> {
  return new Promise((resolve) => areRoutesCompiled(view, resolve) && resolve());
}

function mergeFragments(view: StepView): Compilation {
  const { byNamespace: namespaces, dnsRefusals, owners } = view.result(namespaceResults);
  const { attachments, omissions } = view.result(mergedGateways);
  const { refusedCertificates, requests } = view.result(listenerRequests);
  const { entries } = view.result(allEntries);
  let table: RouteTable | undefined;
  let reports: readonly IngressReport[] | undefined;
  const allReports = () => {
    reports ??= [...namespaces.values()]
      .flatMap((each) => each.reports)
      .sort((left, right) => comparePrecedence(left.ingress, right.ingress));
    return reports;
  };
  return {
    entries,
    namespaces,
    owners,
    dnsRefusals,
    attachments,
    omissions,
    refusedCertificates,
    publicHosts: view.result(zoneHosts).hosts,
    gateways: view.result(allGateways),
    routes: view.result(allRoutes),
    policies: view.result(allPolicies),
    addresses: view.result(serviceAddresses),
    get table() {
      table ??= Object.fromEntries(entries);
      return table;
    },
    get requests() {
      return [...allReports().flatMap((report) => report.requests), ...requests];
    },
    ingresses: {
      get reports() {
        return allReports();
      },
    },
  };
}

function allPolicies(view: StepView): readonly CompiledPolicy[] {
  return view
    .namespacesWith(gatewayResources.backendTlsPolicies)
    .flatMap((namespace) => view.result(backendPolicies, namespace).all);
}

function listenerRequests(view: StepView): Pick<Compilation, 'requests' | 'refusedCertificates'> {
  const owners = view.result(allHostRefusals);
  const all = view.result(allGateways).flatMap((gateway) => gateway.requests);
  const refusedCertificates = new Map<AnyObject, Map<string, string>>();
  const requests = all.filter(({ about, hosts }) =>
    hosts.every((host) => {
      const refusal = owners.refusal(namespaceOf(about), host);
      if (refusal !== undefined)
        refusedCertificates.set(
          about,
          (refusedCertificates.get(about) ?? new Map<string, string>()).set(host, refusal),
        );
      return refusal === undefined;
    }),
  );
  return { requests, refusedCertificates };
}

function serviceAddresses(view: StepView): Compilation['addresses'] {
  const addresses = new Map<string | undefined, ServiceAddress>();
  const add = (gateway: string | undefined, { name }: EntranceSettings, address?: string): void => {
    const { addressFault, pool } = view.result(entranceEffects, name);
    if ((addressFault ?? pool) !== undefined && !addresses.has(gateway))
      addresses.set(gateway, pool === undefined ? 'unavailable' : { entrance: name, pool, address });
  };
  for (const entrance of view.result(allEntrances)) add(entrance.gateway, entrance, entrance.spec.address);
  for (const { entrance, key } of view.result(allGateways)) add(key, entrance);
  return addresses;
}

const allEntries: Step<{ readonly parts: readonly Entries[]; readonly entries: Entries }> = resumable(
  function* (view, previous) {
    const parts = [
      view.result(mergedIngresses).entries.values,
      view.result(mergedGateways).entries,
      view.result(commonEntries),
    ];
    yield;
    const keys = parts.flatMap((part, at) => part.changedKeys(previous?.parts[at]));
    const changes = keys.values().map((key) => [key, parts.find((part) => part.has(key))?.get(key)] as const);
    return {
      parts,
      entries: yield* (previous?.entries ?? new PersistentMap<RouteTableEntry>()).withResumably(changes),
    };
  },
);

function usedEntrances(view: StepView): PersistentMap<true> {
  return view.result(mergedIngresses).entrances.values;
}

/** The frontends of the Ingresses, and the ACME tokens. */
function commonEntries(view: StepView): Entries {
  const table: TableDraft = {};
  for (const name of view.result(usedEntrances).keys()) Object.assign(table, view.result(entranceEntries, name));
  return PersistentMap.from({ ...table, ...challengeEntries(view, table) });
}

export function routeTable(view: RouteView): RouteTable {
  return compileRoutes(view).table;
}

export const routeCompiler: RouteCompiler = {
  routeInputs,
  readsPods,
  routeTable: (view) => compileRoutes(view).entries,
  serviceAddresses: (view) => compileRoutes(view).addresses,
};

/** The certificates that ACME is to keep. Empty while automatic HTTPS is off. */
export function certificateRequests(view: RouteView): readonly CertificateRequest[] {
  return mergedRequests(compileRoutes(view).requests);
}

/** The hosts in the zone of public DNS, by name. */
export function publicHosts(view: RouteView): PersistentMap<PublicHost> {
  return compileRoutes(view).publicHosts;
}

/** The Secrets, as `namespace/name`, whose certificates Ingresses and listeners use. */
export function servedCertificates(view: RouteView): readonly string[] {
  const keys = compileRoutes(view)
    .entries.keys()
    .filter((key) => key.startsWith(certificatePrefix));
  return [...keys].map((key) => key.slice(certificatePrefix.length)).sort();
}
