import { acmeObjectNames, gatewayResources, type PendingChallenge, type RouteTable, resources } from '@berth/api';
import type { AnyObject } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { backendPolicies, type CompiledPolicy } from './backend-tls.ts';
import { type CertificateOwners, certificateOwners } from './certificate-owners.ts';
import { type CertificateRequest, mergedRequests } from './certificate-requests.ts';
import { type CompiledGateway, compileGateway } from './gateway-listeners.ts';
import { type MergedGateways, mergeGateways } from './gateway-merge.ts';
import { type CompiledRoute, routeResources } from './gateway-routes.ts';
import { type MergedIngresses, mergeIngresses } from './ingress-merge.ts';
import { namespaceFragment } from './namespace-fragment.ts';
import {
  certificatePrefix,
  frontendKey,
  namespaceOf,
  oldestFirst,
  type RouteView,
  systemConfigMap,
  type TableDraft,
} from './route-inputs.ts';
import { StepPass, type StepView } from './step-cache.ts';

/** The route table, and everything that the statuses are made from. */
export interface Compilation extends MergedGateways {
  readonly table: RouteTable;
  readonly ingresses: MergedIngresses;
  readonly gateways: readonly CompiledGateway[];
  readonly routes: readonly CompiledRoute[];
  readonly policies: readonly CompiledPolicy[];
  readonly owners: CertificateOwners;
  readonly requests: readonly CertificateRequest[];
  /** Why an object gets no certificate that it requests, by host. */
  readonly refusedCertificates: ReadonlyMap<AnyObject, ReadonlyMap<string, string>>;
}

/**
 * Compiles the Ingresses and Gateway API objects of the built-in controller. An invalid object affects only itself. The
 * result is the same value until an object changes that the compiler has read.
 */
export function compileRoutes(view: RouteView): Compilation {
  const pass = new StepPass(view);
  const compilation = pass.result(mergeFragments);
  pass.dropUnused();
  return compilation;
}

function mergeFragments(view: StepView): Compilation {
  const namespacesOf = (...kinds: readonly string[]): readonly string[] => [
    ...new Set(kinds.flatMap((resource) => view.of(resource).list().map(namespaceOf))),
  ];
  const fragments = namespacesOf(resources.ingresses.resource, ...routeResources).map((namespace) =>
    view.result(namespaceFragment, namespace),
  );
  const gateways = oldestFirst(view, gatewayResources.gateways).flatMap(
    (gateway) => view.result(compileGateway, objectKey(gateway)) ?? [],
  );
  const policies = namespacesOf(gatewayResources.backendTlsPolicies).flatMap(
    (namespace) => view.result(backendPolicies, namespace).all,
  );
  const routes = fragments.flatMap((fragment) => fragment.routes);
  const table: TableDraft = {};
  const ingresses = mergeIngresses(
    view,
    table,
    fragments.flatMap((fragment) => fragment.ingresses),
  );
  const merged = mergeGateways(table, gateways, routes);
  addChallenges(view, table);
  const owners = certificateOwners(view, ingresses.claims, gateways);
  const certificates = permittedRequests(
    owners,
    [ingresses, ...gateways].flatMap(({ requests }) => requests),
  );
  return { table, ingresses, gateways, routes, policies, owners, ...merged, ...certificates };
}

function permittedRequests(
  owners: CertificateOwners,
  all: readonly CertificateRequest[],
): Pick<Compilation, 'requests' | 'refusedCertificates'> {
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

export function routeTable(view: RouteView): RouteTable {
  return compileRoutes(view).table;
}

/** The certificates that ACME is to keep. Empty while automatic HTTPS is off. */
export function certificateRequests(view: RouteView): readonly CertificateRequest[] {
  return mergedRequests(compileRoutes(view).requests);
}

/** The Secrets, as `namespace/name`, whose certificates Ingresses and listeners use. */
export function servedCertificates(view: RouteView): readonly string[] {
  const keys = Object.keys(routeTable(view)).filter((key) => key.startsWith(certificatePrefix));
  return keys.map((key) => key.slice(certificatePrefix.length));
}

/** Only the frontend of the requester serves a token, so that it cannot validate a name that points to another one. */
function addChallenges(view: RouteView, table: TableDraft): void {
  for (const [token, text] of Object.entries(systemConfigMap(view, acmeObjectNames.challenges)?.data ?? {})) {
    const { gateway, keyAuthorization } = parsedChallenge(text);
    const frontend = frontendKey(gateway, 80);
    if (typeof keyAuthorization === 'string' && Object.hasOwn(table, frontend))
      table[`challenge ${token}`] = { kind: 'challenge', token, keyAuthorization, ...{ frontend } };
  }
}

function parsedChallenge(text: string): Partial<PendingChallenge> {
  try {
    return { ...(JSON.parse(text) as object) };
  } catch {
    return {};
  }
}
