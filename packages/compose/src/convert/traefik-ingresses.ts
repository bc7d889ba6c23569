import { deepEqual, type Ingress, linearPattern, type Service } from '@berth/api';
import {
  emptyMiddleware,
  refusedRouterAnnotation,
  requestMatchAnnotation,
  traefikAnnotationPrefix,
} from '@berth/api/ingress';
import { type ComposeService, type Conversion, metadataOf, objectName, present } from './object-parts.ts';
import type { Backend } from './traefik-backends.ts';
import { hasOwnEntryPoint, onlyRedirects, type Router, usesHttps } from './traefik-routers.ts';
import type { Alternative } from './traefik-rule.ts';
import { hostKey, ingressName, ingressOf, serviceOf, type WebRoute } from './web-hosts.ts';

const prefix = `${traefikAnnotationPrefix}router.`;

export interface RouterObjects {
  readonly services: readonly Service[];
  /** The highest priority comes first, so that a deploy restricts a path before it publishes the paths around it. */
  readonly ingresses: ReadonlyMap<Router, readonly Ingress[]>;
}

/** `otherHosts` are those that the stack publishes without a router. */
export function routerObjects(
  routers: readonly Router[],
  otherHosts: readonly string[],
  selectorOf: (service: ComposeService) => Readonly<Record<string, string>>,
  conversion: Conversion,
): RouterObjects {
  const served = routers.filter(({ refusals }) => refusals.length === 0);
  const hosts = new Set([
    ...otherHosts,
    ...served.flatMap(({ alternatives }) => alternatives.map(({ host = '' }) => host)),
  ]);
  const backends = served.flatMap(({ backend }) => backend ?? []);
  const services = [...Map.groupBy(backends, (backend) => backendName(backend, backends))].map(([name, same]) => {
    const { annotations, service } = same[0] as Backend;
    return serviceOf(
      metadataOf(conversion, name, { service: service.name, annotations }),
      selectorOf(service),
      same.map(({ port }) => port),
    );
  });
  const names = new Set<string>();
  const ingresses = routers
    .toSorted((one, other) => one.priority - other.priority)
    .map((router) => {
      const { backend, definition, refusals } = router;
      const base = ingressName(definition.owner);
      // Other controllers ignore the refusal, so the Service of a refused router must not exist.
      const target = backend === undefined || refusals.length > 0 ? 'refused-router' : backendName(backend, backends);
      const matches = router.alternatives
        .flatMap((each) => hostsOf(each, router, hosts).map((host) => ({ ...each, host })))
        .filter((each) => refusals.length === 0 || needsClosing(each.host, router, served, otherHosts));
      const groups = Map.groupBy(matches, (each) => JSON.stringify(annotationsOf(each, router, routers)));
      const own = [...groups].map(([annotations, same]) => {
        let name = base;
        for (let count = 1; names.has(name); count++)
          name = `${base}.${objectName(definition.name) || 'router'}${count > 1 ? `.${count}` : ''}`;
        names.add(name);
        const metadata = metadataOf(conversion, name, {
          service: definition.owner.name,
          annotations: JSON.parse(annotations),
        });
        return ingressOf(
          metadata,
          target,
          // Other namespaces could use the certificate of a shared wildcard.
          same.map((each) => ({ ...webRouteOf(each, router), ...(sharesHost(each, routers) && { https: false }) })),
          conversion.cluster?.ingressClass,
        );
      });
      return [router, own] as const;
    });
  return { services, ingresses: new Map(ingresses.reverse()) };
}

/** Annotations apply to all ports of a Service, so Traefik services with other annotations need their own. */
function backendName({ annotations, service }: Backend, all: readonly Backend[]): string {
  const variants = new Set(
    all.filter((each) => each.service.name === service.name).map((each) => JSON.stringify(each.annotations)),
  );
  const at = [...variants].indexOf(JSON.stringify(annotations)) + Number(service.fields.has(hostKey));
  return ingressName(service) + (at === 0 ? '' : `-${at + 1}`);
}

/**
 * The proxy uses only the rules of the most specific host, so a rule for several hosts is repeated for those that the
 * stack names. The empty name stands for every host.
 */
function hostsOf(
  { host, hostPattern = '' }: Alternative,
  { refusals }: Router,
  known: ReadonlySet<string>,
): readonly string[] {
  if (host !== undefined)
    return [host, ...[...known].filter((each) => host.startsWith('*') && each.endsWith(host.slice(1)))];
  if (refusals.length === 0) return [...known];
  const pattern = linearPattern(`(?i)${hostPattern}`);
  return [...known].filter((each) => 'error' in pattern || /^(?:\*|$)/.test(each) || pattern.test(each));
}

/** A refused router may leave its requests only to routers that have its backend and at least its restrictions. */
function needsClosing(host: string, router: Router, served: readonly Router[], otherHosts: readonly string[]): boolean {
  const { alternatives, backend, entryPoints, middlewares, refusals, tls } = router;
  const others = served.filter(
    (each) =>
      !onlyRedirects(each) && each.alternatives.some(({ host: own = '*' }) => own === host || own.startsWith('*')),
  );
  const isAsStrict = (other: Router): boolean =>
    other.middlewares.length > middlewares.length &&
    middlewares.every((each) => other.middlewares.some(({ reference }) => reference === each.reference)) &&
    deepEqual(
      [other.backend?.service.name, other.backend?.port, other.entryPoints, other.tls],
      [backend?.service.name, backend?.port, entryPoints, tls],
    );
  const isRuleOnly = refusals.every((refusal) => alternatives.some(({ obstacle }) => obstacle === refusal));
  return !isRuleOnly || otherHosts.includes(host) || others.length === 0 || !others.every(isAsStrict);
}

export function webRouteOf({ host = '', path }: Alternative, router: Router): WebRoute {
  return {
    host,
    path: path === undefined || path.type === 'regex' ? '/' : path.value,
    pathType: path?.type === 'exact' ? 'Exact' : 'Prefix',
    port: router.backend?.port,
    https: host !== '' && usesHttps(router),
  };
}

function annotationsOf(
  alternative: Alternative,
  router: Router,
  all: readonly Router[],
): Readonly<Record<string, string | undefined>> {
  const { headers, method, path, query } = alternative;
  const { definition, middlewares, priority, refusals, tls } = router;
  const request = JSON.stringify({
    pathPattern: path?.type === 'regex' ? path.value : undefined,
    method,
    headers,
    query,
  });
  const needsBerth = request !== '{}' || refusals.length > 0 || hasOwnEntryPoint(router);
  const references = refusals.length > 0 ? [] : middlewares.map(({ reference }) => reference);
  const entryPoints = entryPointsOf(alternative, router, all);
  return present({
    [`${prefix}entrypoints`]: entryPoints.join(',') || undefined,
    [`${prefix}middlewares`]: references.join(',') || (needsBerth ? emptyMiddleware : undefined),
    [`${prefix}pathmatcher`]: 'PathPrefix',
    // A refused router also wins against one of the same priority.
    [`${prefix}priority`]: `${priority + Math.sign(refusals.length) || 1}`,
    [`${prefix}tls`]: tls ? 'true' : entryPoints.length === 0 ? 'false' : undefined,
    'berth.dev/share-hosts': sharesHost(alternative, all) ? '*' : undefined,
    [requestMatchAnnotation]: request === '{}' ? undefined : request,
    [refusedRouterAnnotation]: refusals[0] && `the router ${definition.name} is refused: ${refusals[0]}`,
  });
}

/** A stack that routes only some paths of a wildcard must not keep the other stacks from all names below it. */
function sharesHost({ host }: Alternative, all: readonly Router[]): boolean {
  const own = all.flatMap(({ alternatives }) => alternatives).filter((each) => each.host === host);
  const isPartial = ({ path }: Alternative): boolean =>
    path !== undefined && path.type !== 'regex' && path.value !== '/';
  return host?.startsWith('*.') === true && own.length > 0 && own.every(isPartial);
}

/** A router without TLS is meant for HTTP if one with TLS has the same requests. It must not take them on HTTPS. */
function entryPointsOf(alternative: Alternative, router: Router, all: readonly Router[]): readonly string[] {
  const { entryPoints, tls } = router;
  const plain = entryPoints.length === 0 ? ['web'] : entryPoints.filter((name) => /^(?:web|http)$/i.test(name));
  if (tls || plain.length === 0) return entryPoints;
  const normalized = (each: Alternative): Alternative => ({
    host: alternative.host ?? '',
    path: { type: 'prefix', value: '/' },
    ...each,
  });
  const isSame = (other: Alternative): boolean =>
    onlyRedirects(router)
      ? normalized(other).host === alternative.host
      : deepEqual(normalized(other), normalized(alternative));
  const isSecure = (other: Router): boolean =>
    other !== router && (other.tls ?? (other.entryPoints.length > 0 && usesHttps(other) && onlyRedirects(router)));
  return all.some((other) => isSecure(other) && other.alternatives.some(isSame)) ? plain : entryPoints;
}
