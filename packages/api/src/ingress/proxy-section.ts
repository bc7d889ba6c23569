import type { RouteTableEntry, ServicePortReference } from './route-table.ts';

/** The name of the section that carries the routes to the agents. */
export const proxySectionName = 'ingress';

/** The route table, and the entries that the server adds to it. */
export type ProxySectionEntry = RouteTableEntry | ProxyBinding | ProxyEndpoints;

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
}

export interface ProxyEndpoint {
  readonly family: 'IPv4' | 'IPv6';
  readonly address: string;
  readonly port: number;
  /** The name of the pod. Empty if the endpoint is not a pod. */
  readonly pod: string;
  /** The pod's ReplicaSet or ControllerRevision. Empty if it has neither. */
  readonly revision: string;
}
