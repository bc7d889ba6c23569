import {
  type ApiObject,
  addressPoolAnnotation,
  foreignAddressAnnotations,
  foreignPoolAnnotations,
  ingressPorts,
  portGrantAnnotation,
  resources,
  type Service,
} from '@berth/api';
import { type Gateway, gatewayResources, type ListenerSet } from '@berth/api/ingress';
import { isBalanced, portGrantMessage, reviewBalancer } from '@berth/controllers';
import type { AdmissionRequest, AdmissionStep, ObjectCache } from '@berth/registry';
import type { Authorize } from './access.ts';

const admitted: readonly string[] = [
  resources.services.resource,
  gatewayResources.gateways,
  gatewayResources.listenerSets,
];
const addressKeys = [addressPoolAnnotation, ...foreignAddressAnnotations, ...foreignPoolAnnotations];

/**
 * Marks an object in which a user without the permission asks for port 80 or 443, and warns of address annotations
 * that have no effect. The write is accepted, because these ports are free at a pool address and at the cluster IP.
 */
export function balancerAdmission(cache: Pick<ObjectCache, 'of'>, authorize: Authorize): AdmissionStep {
  return {
    name: 'load-balancers',
    appliesTo: ({ resource }, operation) =>
      admitted.includes(resource) && (operation === 'create' || operation === 'update'),
    async admit(draft, request) {
      const { before, context, kind, name } = request;
      const object = draft as ApiObject;
      const isService = kind.resource === resources.services.resource;
      if (isService && !isBalanced(object as Service)) return;
      const wasMarked = before?.metadata.annotations?.[portGrantAnnotation] !== undefined;
      const known = before === undefined || wasMarked ? [] : portRequests(before);
      const needsGrant =
        portRequests(object).some((each) => !known.includes(each)) && !(await isGranted(authorize, request));
      if (needsGrant)
        draft.metadata = {
          ...draft.metadata,
          annotations: { ...draft.metadata.annotations, [portGrantAnnotation]: 'true' },
        };
      if (kind.resource === gatewayResources.listenerSets) return;
      const subject = isService ? { service: object as Service } : { gateway: object as Gateway };
      const { usesNodes, warnings } = reviewBalancer(cache, name.namespace ?? '', subject);
      for (const warning of warnings) context.warn?.(warning);
      if (needsGrant && isService && usesNodes) context.warn?.(portGrantMessage('Service'));
    },
  };
}

/** Each of the ingress ports that the object names, with the settings that decide at which addresses. */
function portRequests(object: ApiObject): readonly string[] {
  const { spec } = object as ApiObject & { spec: Partial<Service['spec'] & Gateway['spec'] & ListenerSet['spec']> };
  const tcpPorts = spec.ports?.filter(({ protocol = 'TCP' }) => protocol === 'TCP');
  const settings = JSON.stringify([
    [spec.type, spec.loadBalancerClass, spec.loadBalancerIP],
    [spec.gatewayClassName, spec.addresses, spec.infrastructure, spec.parentRef],
    Object.entries(object.metadata.annotations ?? {})
      .filter(([key]) => addressKeys.includes(key))
      .sort(),
  ]);
  const named = (spec.listeners ?? tcpPorts ?? []).map(({ port }) => port);
  return ingressPorts.filter((port) => named.includes(port)).map((port) => `${port} ${settings}`);
}

/** Both permissions are outside a team's namespace, so that a role with wildcards there includes neither. */
async function isGranted(authorize: Authorize, { context: { requester } }: AdmissionRequest): Promise<boolean> {
  const services = { group: '', version: 'v1', plural: 'services', namespace: 'kube-system' };
  const ports = { group: 'berth.dev', version: 'v1', plural: 'ingressports' };
  return (
    (await authorize(requester, { verb: 'create', path: '', resource: services })).allowed ||
    (await authorize(requester, { verb: 'use', path: '', resource: ports })).allowed
  );
}
