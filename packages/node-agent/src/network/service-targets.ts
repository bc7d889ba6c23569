import { isStandby } from '@berth/api/rollout';
import type { agentV1 } from '@berth/wire';
import type { EndpointOffer, PlacedEndpoint } from './endpoint-choice.ts';

export type Protocol = 'tcp' | 'udp' | 'sctp';

/** The protocols of the API, as nftables and conntrack name them. */
export const kernelProtocols: ReadonlyMap<string, Protocol> = new Map([
  ['TCP', 'tcp'],
  ['UDP', 'udp'],
  ['SCTP', 'sctp'],
]);

export interface LocalNode {
  readonly nodeName: string;
  readonly nodeIp: string;
  readonly podCidr: string;
  /** Empty if the node has no zone. */
  readonly zone: string;
  readonly podClients?: string | undefined;
}

/** One port of a service, reduced to what the kernel needs. */
export interface ServiceTarget {
  readonly service: agentV1.ServiceEntry;
  /** `namespace/name`. */
  readonly name: string;
  /** The Service's creation time. 0 if the server does not send it. */
  readonly createdAtMs: number;
  readonly protocol: Protocol;
  readonly port: number;
  readonly nodePort: number;
  readonly clusterIp: string;
  /** The cluster address and all external ones. */
  readonly addresses: readonly string[];
  /** The load balancer addresses that belong to this host. */
  readonly balancerIps: readonly string[];
  /** The load balancer addresses from a pool. Every node translates them. */
  readonly poolIps: readonly string[];
  /** The client CIDRs that the load balancer admits. Empty means all. */
  readonly sourceRanges: readonly string[];
  readonly endpoints: readonly TargetEndpoint[];
  /** Only the address is translated. Such targets share one `endpoints` array, whose port numbers do not apply. */
  readonly keepsPort?: true;
  readonly publishNotReadyAddresses: boolean;
  readonly affinitySeconds: number;
  readonly internalLocal: boolean;
  readonly externalLocal: boolean;
  readonly localNodes: readonly LocalNode[];
}

export interface TargetEndpoint extends PlacedEndpoint {
  readonly port: number;
  readonly nodeName: string;
  /** Its pod is on this machine. */
  readonly isLocal: boolean;
}

const noAddresses: ReadonlySet<string> = new Set();

/** Headless and external services need no rules. */
export function targetsOf(
  service: agentV1.ServiceEntry,
  localNodes: readonly LocalNode[] = [],
  poolAddresses: ReadonlySet<string> = noAddresses,
): readonly ServiceTarget[] {
  if (service.clusterIp === '') return [];
  const local = new Set(localNodes.map(({ nodeName }) => nodeName));
  const localIps = new Set(localNodes.map(({ nodeIp }) => nodeIp));
  const addresses = [service.clusterIp, ...service.externalIps];
  const name = `${service.namespace}/${service.name}`;
  const listed = new Map<string, readonly TargetEndpoint[]>();
  const endpointsOf = (port: agentV1.ServicePort): Pick<ServiceTarget, 'endpoints' | 'keepsPort'> => {
    const [key, { targetPort }] = [endpointsKey(port), port];
    if (targetPort === undefined)
      listed.set(
        key,
        usableEndpoints(port.endpoints).map((each) => targetEndpoint(each, local)),
      );
    const endpoints = listed.get(key) ?? [];
    if (targetPort === undefined) return { endpoints };
    if (targetPort === port.port && port.nodePort === 0) return { endpoints, keepsPort: true };
    return { endpoints: endpoints.map((each) => ({ ...each, port: targetPort })) };
  };
  return service.ports.flatMap((port): ServiceTarget | [] => {
    const protocol = kernelProtocols.get(port.protocol);
    if (protocol === undefined) return [];
    return {
      service,
      name,
      createdAtMs: service.createdAtMs ?? 0,
      protocol,
      port: port.port,
      nodePort: port.nodePort,
      clusterIp: service.clusterIp,
      addresses,
      // Translate only this host's addresses. On another host, a local process may own the port.
      balancerIps: port.balancerIps.filter((ip) => localIps.has(ip)),
      poolIps: port.balancerIps.filter((ip) => poolAddresses.has(ip)),
      sourceRanges: service.sourceRanges,
      publishNotReadyAddresses: service.publishNotReadyAddresses,
      affinitySeconds: service.affinitySeconds,
      internalLocal: service.internalTrafficPolicy === 'Local',
      externalLocal: service.externalTrafficPolicy === 'Local',
      localNodes,
      ...endpointsOf(port),
    };
  });
}

/** The same for a port that lists endpoints, and for the later ports that share them. */
export function endpointsKey({ port, protocol, endpointsOf = port }: agentV1.ServicePort): string {
  return `${protocol} ${endpointsOf}`;
}

function targetEndpoint(endpoint: agentV1.Endpoint, localNodes: ReadonlySet<string>): TargetEndpoint {
  const { forNodes, forZones, ip, nodeName, port, serving, zone } = endpoint;
  const split = endpoint.group !== undefined && { group: endpoint.group, share: endpoint.share };
  return { ip, port, nodeName, isLocal: localNodes.has(nodeName), forNodes, forZones, serving, zone, ...split };
}

/**
 * The ready endpoints or, if there are none, the serving and terminating ones (Kubernetes' ProxyTerminatingEndpoints).
 */
export function usableEndpoints(endpoints: readonly agentV1.Endpoint[]): readonly agentV1.Endpoint[] {
  const ready = endpoints.filter((endpoint) => endpoint.ready || isStandby(endpoint));
  return ready.length > 0 ? ready : endpoints.filter(({ serving, terminating }) => serving && terminating);
}

/** The ports of a Service in the form that `chooseEndpoints` takes. */
export function offersOf({ ports, publishNotReadyAddresses }: agentV1.ServiceEntry): readonly EndpointOffer[] {
  return ports.map(({ endpoints }) => ({ endpoints: usableEndpoints(endpoints), publishNotReadyAddresses }));
}
