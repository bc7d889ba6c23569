import { resources, type ServicePortReference } from '@berth/api';
import { gatewayResources } from '@berth/api/ingress';
import {
  type RequestOutcome,
  RequestOutcomes,
  type RouteFindings,
  type RouteRequest,
  routeFindings,
} from '@berth/controllers';
import { objectKey } from '@berth/registry';
import {
  hasValues,
  type ObjectView,
  withAssumedClasses,
  withAssumedSecrets,
  withProxies,
} from '../model/route-stand-ins.ts';
import { type ClusterState, idOf } from './cluster-state.ts';
import { isPublished } from './service-access.ts';

/** Further rules of the route table are not followed. Each counts once for HTTP and once for HTTPS. */
export const requestsMax = 20_000;

export const routeResources: readonly string[] = [
  resources.ingresses.resource,
  gatewayResources.httpRoutes,
  gatewayResources.grpcRoutes,
  gatewayResources.tlsRoutes,
];

export interface RouteOptions {
  /** The same for both states, so that no certificate expires between them. */
  readonly nowMs: number;
  readonly certificate: Readonly<Record<string, string>>;
  /** The state whose Ingresses have the status that the real cluster gave them. */
  readonly original: ClusterState;
}

export interface FollowedRequest {
  readonly request: RouteRequest;
  readonly outcome: RequestOutcome;
}

/** The routes of one state, as the real compiler serves them. */
export class ServedRoutes {
  readonly view: ObjectView;
  readonly outcomes: RequestOutcomes;
  readonly followed: readonly FollowedRequest[];
  /** By the ID of the object. */
  readonly findings: ReadonlyMap<string, RouteFindings>;
  /** The Secrets of certificates whose names and dates are unknown. */
  readonly unknownSecrets: Set<string> = new Set();
  /** The addresses that lead to each Service, by `NAMESPACE/NAME`. */
  readonly byService: ReadonlyMap<string, readonly { readonly address: string; readonly port: number }[]>;

  /** The IDs of the workloads that a route, a load balancer or a node port leads to. */
  readonly published: ReadonlySet<string>;

  constructor(state: ClusterState, { certificate, nowMs, original }: RouteOptions) {
    const { withheld } = state;
    const isKnownSecret = (key: string): boolean => {
      const isKnown = hasValues(state.of(resources.secrets).get(key));
      if (!isKnown) this.unknownSecrets.add(key);
      return isKnown;
    };
    this.view = withProxies(withAssumedSecrets(withAssumedClasses(state, withheld, original), withheld, certificate));
    const outcomes = new RequestOutcomes(this.view, { nowMs, isKnownSecret });
    this.outcomes = outcomes;
    this.followed = [
      ...outcomes
        .requests()
        .take(requestsMax)
        .map((request) => ({ request, outcome: outcomes.of(request) })),
    ];
    const found = routeFindings(this.view, { nowMs, isKnownSecret, podsOf: () => [] });
    this.findings = new Map(found.map((each) => [idOf(each.object.kind, each.object.metadata), each]));
    const uses = this.followed.flatMap(({ outcome, request }) =>
      servicesOf(outcome).map((service) => ({ key: keyOf(service), address: addressOf(request), port: service.port })),
    );
    this.byService = Map.groupBy(uses, ({ key }) => key);
    const services = state.of(resources.services).list();
    const open = services.filter((service) => isPublished(service) || this.byService.has(objectKey(service.metadata)));
    this.published = new Set(open.flatMap((service) => state.workloadsBehind(service)).map(({ id }) => id));
  }

  /** Why the compiler does not serve all of an object. */
  faultsOf(id: string): readonly string[] {
    const { errors = [], failures = [] } = this.findings.get(id) ?? {};
    return [...errors, ...failures];
  }
}

export interface RoutePair {
  readonly before: ServedRoutes;
  readonly after: ServedRoutes;
}

export const keyOf = ({ name, namespace }: ServicePortReference): string => `${namespace}/${name}`;

export function servicesOf({ targets }: RequestOutcome): readonly ServicePortReference[] {
  return targets.flatMap(({ service }) => service ?? []);
}

/** `shop.example/api`. It is the same for HTTP and HTTPS on their usual ports. */
export function addressOf({ frontend: { port }, host, rule }: RouteRequest): string {
  return `${host}${port === 80 || port === 443 ? '' : `:${port}`}${rule?.path.value.replace(/\.\*$/, '') ?? ''}`;
}
