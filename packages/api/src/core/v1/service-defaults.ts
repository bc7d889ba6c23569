import type { Draft } from '../../schema/message.ts';
import type { ServicePort, ServiceSpec } from './service-spec.ts';

export function fillServicePort(port: Draft<ServicePort>): void {
  if (port.targetPort === undefined || port.targetPort === 0 || port.targetPort === '')
    port.targetPort = port.port ?? 0;
}

/** The defaults depend on the type of the Service. */
export function fillServiceSpec(spec: Draft<ServiceSpec>): void {
  spec.type ??= 'ClusterIP';
  if (spec.sessionAffinity === 'ClientIP') spec.sessionAffinityConfig = { clientIP: {}, ...spec.sessionAffinityConfig };
  else delete spec.sessionAffinityConfig;
  if (isExternallyAccessible(spec)) spec.externalTrafficPolicy ??= 'Cluster';
  if (spec.type !== 'ExternalName') spec.internalTrafficPolicy ??= 'Cluster';
  else if (/^(?:Cluster|Local)$/.test(spec.internalTrafficPolicy ?? '')) delete spec.internalTrafficPolicy;
  if (spec.type === 'LoadBalancer') spec.allocateLoadBalancerNodePorts ??= true;
}

/** Whether the ports of a service may be open on every node. */
export function mayHaveNodePorts({ type }: Pick<ServiceSpec, 'type'>): boolean {
  return type === 'NodePort' || type === 'LoadBalancer';
}

/** Whether node ports are allocated automatically for ports that have none. */
export function getsNodePorts(spec: Pick<ServiceSpec, 'type' | 'allocateLoadBalancerNodePorts'>): boolean {
  return mayHaveNodePorts(spec) && spec.allocateLoadBalancerNodePorts !== false;
}

/** With the traffic policy Local, the load balancer probes this port to find the nodes that have a ready pod. */
export function needsHealthCheckPort(spec: Pick<ServiceSpec, 'type' | 'externalTrafficPolicy'>): boolean {
  return spec.type === 'LoadBalancer' && spec.externalTrafficPolicy === 'Local';
}

export function isExternallyAccessible(spec: Pick<ServiceSpec, 'type' | 'externalIPs'>): boolean {
  return mayHaveNodePorts(spec) || (spec.type === 'ClusterIP' && (spec.externalIPs ?? []).length > 0);
}
