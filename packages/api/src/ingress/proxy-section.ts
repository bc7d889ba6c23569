import type { LoggedNamespace, RequestLogSettings, RouteFailures } from '../requests/node-requests.ts';
import type { AttemptCounts } from '../rollout/step-traffic.ts';
import type { EndpointSplit } from '../rollout/traffic-split.ts';
import type { Section } from '../section/section.ts';
import type { ProxyStatus } from './proxy-status.ts';
import type { ServicePortReference } from './route-filters.ts';
import type { RouteSource, RouteTableEntry } from './route-table.ts';

/** Carries the routes to the agents, and the proxies' state and traffic back. */
export const proxySection: Section<ProxySectionEntry, ProxyReport> = { name: 'ingress' };

export interface ProxyReport {
  /** Absent if the node needs no proxy. */
  readonly status?: ProxyStatus | undefined;
  readonly traffic: readonly RouteTraffic[];
  /** The readings of the last 30 seconds. Absent without a canary. */
  readonly revisions?: readonly RevisionReading[];
  /** Absent if the node runs no proxy that can hold requests. */
  readonly demand?: ProxyDemand;
  /** From the request log. Absent without recent errors. */
  readonly failures?: readonly RouteFailures[];
}

export interface ProxyDemand {
  readonly services: readonly ServiceDemand[];
  /** Other Services may have requests too. */
  readonly isPartial?: true;
}

/** A Service that can be woken, and had an admitted request in about the last 30 seconds or still has an open one. */
export interface ServiceDemand {
  readonly namespace: string;
  readonly service: string;
  /** The route of such a request. */
  readonly source: RouteSource;
  /** The requests that wait for a pod. */
  readonly held: number;
}

/** The requests to the pods of one revision in one zone since the previous reading. Several reports repeat it. */
export interface RevisionReading extends AttemptCounts {
  /** Identifies the reading among those of its node. */
  readonly id: number;
  readonly namespace: string;
  readonly revision: string;
  readonly zone: string;
  readonly requests: number;
  readonly errors: number;
  readonly responseMs: number;
}

/** The requests of one route to one pod through one proxy, in about the last 30 seconds. */
export interface RouteTraffic extends AttemptCounts {
  /** The Ingress or route. */
  readonly kind: string;
  readonly namespace: string;
  readonly route: string;
  /** The Service, whose namespace is also that of the pod. Empty if the route has none. */
  readonly serviceNamespace: string;
  readonly service: string;
  /** Empty for the responses that the proxy made without a pod. */
  readonly pod: string;
  readonly revision: string;
  readonly requests: number;
  /** Responses with status 5xx, failed connections and timeouts. */
  readonly errors: number;
  /** The time until the response headers, summed over the requests. */
  readonly responseMs: number;
  readonly windowMs: number;
  /** The proxy itself answered these requests for a Service that can be woken, so they must not wake it. */
  readonly isRefused?: true;
}

/**
 * Whether the errors and response times of a route count against the pods of a Service, since a route can cause both.
 * A route of the Gateway API reaches another namespace only with a ReferenceGrant, but an Ingress needs none.
 */
export function judgesBackend(route: Pick<RouteTraffic, 'kind' | 'namespace'>, serviceNamespace: string): boolean {
  return route.namespace === serviceNamespace || route.kind !== 'Ingress';
}

/** The route table, and the entries that the server adds to it. */
export type ProxySectionEntry = RouteTableEntry | ProxyBinding | ProxyEndpoints | RequestLogSettings | LoggedNamespace;

/** The port on which the proxy listens for a frontend. A frontend without a binding is not served yet. */
export interface ProxyBinding {
  readonly kind: 'binding';
  readonly frontend: string;
  readonly port: number;
}

/** The endpoints of a Service port that may receive new requests. */
export interface ProxyEndpoints {
  readonly kind: 'endpoints';
  readonly service: ServicePortReference;
  readonly endpoints: readonly ProxyEndpoint[];
  readonly publishNotReadyAddresses?: true;
  /** The pods of canaries that have a preview header, also at 0%. */
  readonly previews?: readonly ProxyEndpoint[];
  /** An autoscaler wakes the Service's workload, so requests wait for an endpoint. */
  readonly wakes?: true;
  /** Requests wait for an endpoint too, but the workload does not sleep. */
  readonly holds?: true;
}

export interface ProxyEndpoint extends Partial<EndpointSplit> {
  readonly family: 'IPv4' | 'IPv6';
  readonly address: string;
  readonly port: number;
  /** The name of the pod. Empty if the endpoint is not a pod. */
  readonly pod: string;
  /** The pod's ReplicaSet or ControllerRevision. Empty if it has neither. */
  readonly revision: string;
  /** Only for the pod of a stack: when its revision was created, from which the request log knows its release. */
  readonly revisionMs?: number;
  /** This and the following fields are those of the EndpointSlice. Older servers omit them. */
  readonly nodeName?: string;
  readonly zone?: string;
  readonly forNodes?: readonly string[];
  readonly forZones?: readonly string[];
  readonly serving?: false;
}
