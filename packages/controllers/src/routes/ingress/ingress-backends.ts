import { type IngressBackend, type RouteTarget, resources, type Service } from '@berth/api';
import { traefikAnnotationPrefix } from '@berth/api/ingress';
import { authDestination } from '../inputs/auth-destination.ts';
import { namespaceOf, protocolOf, servicePort } from '../inputs/route-inputs.ts';
import type { StepView } from '../inputs/step-cache.ts';
import { traefikService } from '../traefik/traefik-service.ts';
import { className, type IngressDraft, type RouteSteps, unavailable } from './ingress-draft.ts';

type Address = Omit<RouteTarget, 'weight'>;

/** The action for a backend, and the affinity that its Service asks for. */
export function forwardTo(
  view: StepView,
  draft: IngressDraft,
  backend: IngressBackend,
): Pick<RouteSteps, 'action' | 'affinity'> {
  if (backend.service === undefined) {
    draft.warnings.add('a backend must be a Service; resource backends are not supported');
    return { action: unavailable };
  }
  const namespace = namespaceOf(draft.ingress);
  const { name, port } = backend.service;
  const wanted = port?.name || (port?.number ?? 0);
  const service = view.of(resources.services).get(`${namespace}/${name}`);
  const address =
    service?.spec.type === 'ExternalName'
      ? externalAddress(view, service, wanted)
      : clusterAddress(view, namespace, name, wanted);
  if (typeof address === 'string') {
    draft.unresolved.add(address);
    return { action: unavailable };
  }
  const settings = traefikService(service as Service);
  for (const error of settings.errors) draft.errors.add(error);
  for (const warning of settings.warnings) draft.warnings.add(warning);
  const { backendProtocol, isPassthrough } = draft.options;
  const { tls, ...plain } = { ...address, ...settings.target };
  const isTls = !isPassthrough && (backendProtocol?.endsWith('S') ?? tls !== undefined);
  const isTlsInTraefik = service?.spec.ports?.some(
    (each) => each.port === address.service?.port && (each.port === 443 || each.name?.startsWith('https')),
  );
  const hasScheme = service?.metadata.annotations?.[`${traefikAnnotationPrefix}service.serversscheme`] !== undefined;
  if (isTlsInTraefik && !isTls && !isPassthrough && !hasScheme && className(draft.ingress).includes('traefik'))
    draft.warnings.add(
      `Service ${namespace}/${name} receives plain HTTP on port ${wanted}, but Traefik would use HTTPS; set appProtocol: https on that port`,
    );
  const target: RouteTarget = {
    weight: 1,
    ...plain,
    ...(backendProtocol?.startsWith('GRPC') && { protocol: 'http2' }),
    ...(isTls && { tls: {} }),
  };
  const affinity =
    settings.affinity ?? (service?.spec.sessionAffinity === 'ClientIP' && { type: 'clientAddress' as const });
  return { action: { type: 'forward', targets: [target] }, ...(affinity && { affinity }) };
}

function clusterAddress(view: StepView, namespace: string, name: string, wanted: number | string): Address | string {
  const port = servicePort(view, `${namespace}/${name}`, wanted);
  return 'reason' in port ? port.message : { service: { namespace, name, port: port.port }, ...protocolOf(port) };
}

/** The name can lead anywhere, so it passes the same check as an authentication server. */
function externalAddress(view: StepView, { metadata, spec }: Service, wanted: number | string): Address | string {
  const title = `Service ${metadata.namespace}/${metadata.name}`;
  const listed = spec.ports?.find(({ name, port }) => name === wanted || port === wanted);
  const port = Number(listed?.targetPort) || (listed?.port ?? wanted);
  if (typeof port === 'string') return `${title} has no TCP port ${port}`;
  const host = (spec.externalName ?? '').replace(/\.$/, '');
  const destination = authDestination(view, metadata.namespace ?? '', `http://${host}:${port}`);
  if ('refusal' in destination)
    return `${title}: ${destination.refusal.replace('authentication server', 'destination')}`;
  return {
    ...(destination.type === 'service' ? { service: destination.service } : { external: { host, port } }),
    ...(listed && protocolOf(listed)),
  };
}
