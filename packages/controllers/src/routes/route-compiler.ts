import { acmeObjectNames, type PendingChallenge, type RouteTable } from '@berth/api';
import type { AnyObject } from '../controller.ts';
import { backendPolicies, type CompiledPolicy } from './backend-tls.ts';
import { type CertificateOwners, certificateOwners } from './certificate-owners.ts';
import { type CertificateRequest, mergedRequests } from './certificate-requests.ts';
import { type CompiledGateway, compileGateways } from './gateway-listeners.ts';
import { type Attachments, addGateway, attachRoutes, type CompiledRoute } from './gateway-routes.ts';
import { type CompiledIngresses, compileIngresses } from './ingress-compiler.ts';
import {
  certificatePrefix,
  frontendKey,
  namespaceOf,
  type RouteView,
  systemConfigMap,
  type TableDraft,
} from './route-inputs.ts';

/** The route table, and everything that the statuses are made from. */
export interface Compilation {
  readonly table: RouteTable;
  readonly ingresses: CompiledIngresses;
  readonly gateways: readonly CompiledGateway[];
  readonly routes: readonly CompiledRoute[];
  readonly attachments: Attachments;
  readonly policies: readonly CompiledPolicy[];
  readonly owners: CertificateOwners;
  readonly requests: readonly CertificateRequest[];
  /** Why an object gets no certificate that it requests, by host. */
  readonly refusedCertificates: ReadonlyMap<AnyObject, ReadonlyMap<string, string>>;
}

/** Compiles the Ingresses and Gateway API objects of the built-in controller. An invalid object affects only itself. */
export function compileRoutes(view: RouteView): Compilation {
  const table: TableDraft = {};
  const ingresses = compileIngresses(view, table);
  const gateways = compileGateways(view, table);
  const policies = backendPolicies(view);
  const { attachments, routes } = attachRoutes(view, gateways, policies);
  for (const gateway of gateways) addGateway(table, gateway, attachments);
  addChallenges(view, table);
  const owners = certificateOwners(view, ingresses.claims, gateways);
  const certificates = permittedRequests(
    owners,
    [ingresses, ...gateways].flatMap(({ requests }) => requests),
  );
  return { table, ingresses, gateways, routes, attachments, policies: policies.all, owners, ...certificates };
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
