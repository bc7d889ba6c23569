// The proxy asks for a password only over HTTPS, so a host with a password and without TLS is closed.
import type { ApiObject, Ingress } from '@berth/api';
import {
  isLocalHost,
  middlewareObjectName,
  type RouteMiddleware,
  tlsAcmeAnnotation,
  traefikAnnotationPrefix,
} from '@berth/api/ingress';
import { type ComposeService, type Conversion, objectName, serviceLabel } from './object-parts.ts';

const ingressesIn = (objects: readonly ApiObject[]) =>
  objects.filter((each): each is Ingress => each.kind === 'Ingress');

/** By host, the service whose route has a password. */
export function passwordHosts(objects: readonly ApiObject[]): ReadonlyMap<string, string | undefined> {
  const seen = new Set<string>();
  const asks = (reference: string): boolean => {
    const name = middlewareObjectName(reference);
    const { spec } =
      objects.find((each): each is RouteMiddleware => each.kind === 'RouteMiddleware' && each.metadata.name === name) ??
      {};
    if (seen.has(name) || spec === undefined) return false;
    seen.add(name);
    return spec.basicAuth !== undefined || (spec.chain?.middlewares ?? []).some((each) => asks(each.name));
  };
  const entries = ingressesIn(objects).flatMap(({ metadata: { annotations = {}, labels }, spec }) => {
    seen.clear();
    const references = annotations[`${traefikAnnotationPrefix}router.middlewares`]?.split(',') ?? [];
    if (!(annotations['nginx.ingress.kubernetes.io/auth-type'] || references.some(asks))) return [];
    return (spec?.rules ?? []).map(({ host = '*' }) => [host, labels?.[serviceLabel]] as const);
  });
  return new Map(entries.filter(([host]) => !isLocalHost(host)));
}

export function warnOfPlainPasswords(
  objects: readonly ApiObject[],
  services: readonly ComposeService[],
  { cluster, problems }: Conversion,
): void {
  for (const [host, owner] of passwordHosts(objects)) {
    const offer = cluster?.httpsOffers?.get(host) ?? 'always';
    const secured = ingressesIn(objects).filter(({ spec }) =>
      spec?.tls?.some(({ hosts = [] }) => hosts.includes(host) || hosts.includes(host.replace(/^[^.]+/, '*'))),
    );
    const hasTls = secured.some(
      ({ metadata }) => offer === 'onRequest' || metadata.annotations?.[tlsAcmeAnnotation] !== 'true',
    );
    const service = services.find(({ name }) => objectName(name) === owner);
    if (offer === 'always' || hasTls || service === undefined) continue;
    const steps = [
      ...(secured.length > 0
        ? []
        : ['remove `https: false`, or give its router `tls: true` without a plain entry point']),
      ...(offer === 'never'
        ? ['have an administrator run "berth network acme letsencrypt --email ADDRESS --accept-terms"']
        : []),
    ];
    problems.warnOfDanger(
      service.fields.value.at,
      `plain-password:${host}`,
      `${host} would respond with 403, because a password needs HTTPS, and the host gets no certificate; ${steps.join(', and ')}. If a CDN or your own proxy ends TLS, an administrator names it with "berth network trusted-proxies" instead`,
    );
  }
}
