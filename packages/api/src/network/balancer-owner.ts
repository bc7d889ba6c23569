import type { ApiObject } from '../kind/api-object.ts';

export const loadBalancersQuota = 'services.loadbalancers';

/** `namespace/name` of the Gateway whose Service this is. Only administrators can write such a Service. */
export function gatewayOfService({ kind, metadata }: ApiObject): string | undefined {
  const key = metadata.annotations?.['berth.dev/gateway'];
  return kind === 'Service' && metadata.namespace === 'kube-system' && key?.includes('/') ? key : undefined;
}

/** The namespace whose quota and grants apply to an object. The Service of a Gateway counts for the Gateway's. */
export function accountedNamespace(object: ApiObject): string {
  return gatewayOfService(object)?.split('/')[0] ?? object.metadata.namespace ?? '';
}

/** Whoever has these ports of the nodes receives the requests for the hosts of all Ingresses. */
export const ingressPorts: readonly number[] = [80, 443];
/** Admission keeps it on an object in which a user without the permission has asked for one of the `ingressPorts`. */
export const portGrantAnnotation = 'berth.dev/needs-port-grant';
