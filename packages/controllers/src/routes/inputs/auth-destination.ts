import { type AuthDestination, resources, type Service, type Stored } from '@berth/api';
import { gatewayResources, type ReferenceGrant } from '@berth/api/ingress';
import { dnsAliasesOf } from '@berth/api/stack';
import { objectKey } from '../../object-key.ts';
import { namespaceOf, reachesAllPorts, servicePort, systemNamespace } from './route-inputs.ts';
import { admitsNamespace } from './service-reach.ts';
import type { StepView } from './step-cache.ts';

/** On a Service: the namespaces whose routes may use it as their authentication server. */
const authClientsAnnotation = 'berth.dev/allow-auth-from';

interface DestinationRefusal {
  readonly refusal: string;
}

/**
 * Where the proxy may send the authentication requests of a namespace. Network policies trust the proxy, so it must not
 * reach more than the namespace's pods, unless the owner of the destination allows it. Replace `$host` first.
 */
export function authDestination(view: StepView, namespace: string, url: string): AuthDestination | DestinationRefusal {
  const [, scheme, host, port] = /^(https?):\/\/([\w.-]{1,253})(?::(\d{1,5}))?(?:[/?]|$)/.exec(url) ?? [];
  if (host === undefined)
    return {
      refusal: `the authentication URL ${JSON.stringify(url.slice(0, 200))} must be http(s)://HOST[:PORT]/PATH`,
    };
  return destinationOf(view, namespace, host, Number(port ?? (scheme === 'https' ? 443 : 80)), aliasesMax);
}

/** A longer chain of ExternalName Services is refused. */
const aliasesMax = 4;

function destinationOf(
  view: StepView,
  namespace: string,
  host: string,
  port: number,
  aliasesLeft: number,
): AuthDestination | DestinationRefusal {
  const key = view.result(serviceKeyOf, `${namespace} ${host.toLowerCase().replace(/\.$/, '')}`);
  if (key === undefined) return { type: 'resolved', ...(namespace === systemNamespace && { allowed: ['0.0.0.0/0'] }) };
  const service = view.of(resources.services).get(key);
  if (service === undefined) return { refusal: `the authentication server, Service ${key}, does not exist` };
  if (service.spec.type === 'ExternalName' && aliasesLeft > 0)
    return destinationOf(view, namespace, service.spec.externalName ?? '', port, aliasesLeft - 1);
  // The name of a headless Service resolves to its pods, so the URL has their port.
  const ofPods = service.spec.clusterIP === 'None' ? service.spec.ports?.find((p) => p.targetPort === port) : undefined;
  const found = servicePort(view, key, ofPods?.port ?? port);
  // Only those who could add the port to the Service may use it without that.
  if ('reason' in found && reachesAllPorts(service) && [namespaceOf(service), systemNamespace].includes(namespace))
    return { type: 'service', service: { namespace: namespaceOf(service), name: service.metadata.name, port } };
  if ('reason' in found) return { refusal: `the authentication server cannot be used: ${found.message}` };
  if (view.result(mayReach, `${namespace} ${key} ${found.targetPort ?? found.port}`))
    return {
      type: 'service',
      service: { namespace: namespaceOf(service), name: service.metadata.name, port: found.port },
    };
  return {
    refusal: `the network policies of the authentication server ${host} do not admit the namespace ${namespace}; its owner can annotate its Service with ${authClientsAnnotation}=${namespace}`,
  };
}

/** `key` is `NAMESPACE HOST`. Undefined for a host outside the cluster. */
function serviceKeyOf(view: StepView, key: string): string | undefined {
  const [namespace = '', host = ''] = key.split(' ');
  if (/^[\d.]+$/.test(host)) return view.result(servicesByClusterIp).get(host);
  const ifExists = (wanted: string) => (view.of(resources.services).get(wanted) === undefined ? undefined : wanted);
  const [, name, owner, domain = ''] = /^(?:[^.]+\.)?([^.]+)\.([^.]+)\.svc(\..+)?$/.exec(host) ?? [];
  // Only the nodes know the cluster's domain.
  if (name !== undefined)
    return ['', '.cluster.local'].includes(domain) ? `${owner}/${name}` : ifExists(`${owner}/${name}`);
  const [first, second = namespace, ...more] = host.split('.');
  const named = more.length === 0 ? ifExists(`${second}/${first}`) : undefined;
  return named ?? view.result(servicesByAlias, namespace).get(host);
}

function servicesByClusterIp(view: StepView): ReadonlyMap<string | undefined, string> {
  const services = view.of(resources.services).list();
  return new Map(services.map((service) => [service.spec.clusterIP, objectKey(service)]));
}

function servicesByAlias(view: StepView, namespace: string): ReadonlyMap<string, string> {
  const services = view.of(resources.services).list(namespace);
  return new Map(services.flatMap((each) => dnsAliasesOf(each.metadata).map((alias) => [alias, objectKey(each)])));
}

/** `key` is `NAMESPACE SERVICE TARGET_PORT`. A step of its own, so that only a changed verdict recompiles a route. */
function mayReach(view: StepView, key: string): boolean {
  const [namespace = '', serviceKey = '', port = ''] = key.split(' ');
  const service = view.of(resources.services).get(serviceKey);
  if (service === undefined) return false;
  if (namespace === namespaceOf(service) || namespace === systemNamespace) return true;
  return isGranted(view, service, namespace) || admitsNamespace(view, service, Number(port) || port, namespace);
}

/** A grant for HTTPRoutes counts too, because it already lets the namespace send requests through the proxy. */
function isGranted(view: StepView, service: Stored<Service>, namespace: string): boolean {
  const { annotations, name: serviceName } = service.metadata;
  const clients = annotations?.[authClientsAnnotation]?.split(',') ?? [];
  if (clients.some((client) => ['*', namespace].includes(client.trim()))) return true;
  const grants = view.of(gatewayResources.referenceGrants).list(namespaceOf(service)) as readonly ReferenceGrant[];
  return grants.some(
    ({ spec }) =>
      spec?.from.some((from) => from.namespace === namespace && routeKinds.has(from.kind)) &&
      spec.to.some(({ group, kind, name = serviceName }) => group === '' && kind === 'Service' && name === serviceName),
  );
}

const routeKinds: ReadonlySet<string> = new Set(['HTTPRoute', 'Ingress', 'Middleware', 'RouteMiddleware']);
