// The routes of a preview. They take only the paths and backends from the plan, and every one has the password.

import { type ApiObject, type Ingress, podTemplateHash } from '@berth/api';
import {
  isLocalHost,
  middlewareObjectName,
  type RouteMiddleware,
  tlsAcmeAnnotation,
  traefikAnnotationPrefix,
} from '@berth/api/ingress';
import { previewRouteLabel } from '@berth/api/stack';
import { serviceLabel } from '@berth/compose';
import { referencesOf } from '../releases/held-routes.ts';
import { hostRoutes } from '../releases/host-verdicts.ts';

export const previewUsersName = 'preview.users';

const nginxPrefix = 'nginx.ingress.kubernetes.io/';
const middlewaresKey = `${traefikAnnotationPrefix}router.middlewares`;
const keptAnnotations = ['proxy-body-size', 'proxy-read-timeout'].map((name) => nginxPrefix + name);
const rewritingTypes = ['addPrefix', 'replacePath', 'replacePathRegex', 'stripPrefix', 'stripPrefixRegex'];

/** The Secret in the stack's namespace with the domain and the password of its previews. */
export const previewSettingsName = (stack: string): string => `${stack}.previews`;

type Variables = Readonly<Record<string, string>>;

const urlOf = (host: string): string => `${isLocalHost(host) ? 'http' : 'https'}://${host}`;

function variablesFor(host: string, suffix = ''): Variables {
  return { [`BERTH_PREVIEW_HOST${suffix}`]: host, [`BERTH_PREVIEW_URL${suffix}`]: urlOf(host) };
}

export interface PreviewVariables {
  readonly variables: Variables;
  /** By container name, the values that differ for a service with a host of its own. */
  readonly serviceVariables: ReadonlyMap<string, Variables>;
}

/** The variables of a host end in its first label, or in its whole name if an earlier host has that label. */
export function previewVariables(planned: readonly ApiObject[], main: string): PreviewVariables {
  const routes = hostRoutes(planned);
  const variables = { ...variablesFor(main) };
  const serviceVariables = new Map<string, Variables>();
  for (const [host, own] of previewHosts(
    routes.map((each) => each.host),
    main,
  )) {
    const suffixes = [host.replace(/\..*/, ''), host].map((name) => `_${name.toUpperCase().replaceAll(/\W/g, '_')}`);
    Object.assign(
      variables,
      variablesFor(own, suffixes.find((each) => !(`BERTH_PREVIEW_URL${each}` in variables)) ?? suffixes[1]),
    );
    for (const { backend } of routes.filter((each) => each.host === host)) {
      const service = backend.metadata.labels?.[serviceLabel] ?? '';
      if (!serviceVariables.has(service)) serviceVariables.set(service, variablesFor(own));
    }
  }
  return { variables, serviceVariables };
}

const ingressesIn = (objects: readonly ApiObject[]) =>
  objects.filter((each): each is Ingress => each.kind === 'Ingress');

/** All names that the objects route or have a certificate for. */
export function hostsIn(objects: readonly ApiObject[]): readonly string[] {
  return ingressesIn(objects).flatMap(({ spec }) => [
    ...(spec?.rules ?? []).flatMap(({ host }) => host ?? []),
    ...(spec?.tls ?? []).flatMap(({ hosts = [] }) => hosts),
  ]);
}

/** Whether one of the names or wildcards matches the host. */
export function isCovered(host: string, names: readonly string[]): boolean {
  return names.includes(host) || names.includes(host.replace(/^[^.]+/, '*'));
}

/**
 * By the stack's host, that of the preview. The one with the fewest labels gets `main`, and the others add their first
 * label, so that one wildcard covers them all.
 */
function previewHosts(hosts: readonly string[], main: string): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  const [label, ...domain] = main.split('.');
  for (const host of [...new Set(hosts)].toSorted((one, other) => one.split('.').length - other.split('.').length)) {
    const nameWith = (suffix: string) => [`${label}-${suffix}`.slice(0, 63).replace(/-+$/, ''), ...domain].join('.');
    const choices = [main, nameWith(host.split('.')[0] ?? ''), nameWith(podTemplateHash(host))];
    names.set(host, choices.find((each) => ![...names.values()].includes(each)) ?? main);
  }
  return names;
}

export interface PreviewRoutes {
  /** Ingresses, and the middlewares that change their paths. */
  readonly objects: readonly ApiObject[];
  /** The main one first. */
  readonly hosts: readonly string[];
}

export function previewRoutes(
  planned: readonly ApiObject[],
  {
    host: main,
    isOrdered,
    namespace,
  }: { readonly host: string; readonly namespace: string; readonly isOrdered: boolean },
): PreviewRoutes {
  const routed = hostRoutes(planned).map(({ host }) => host);
  const names = previewHosts(routed, main);
  const metadataOf = (name: string | undefined) => ({
    name: name ?? '',
    namespace,
    labels: { [previewRouteLabel]: 'true' },
  });
  const isHttps = !isLocalHost(main);
  const used = new Map<string, RouteMiddleware>();
  const ingresses = ingressesIn(planned).flatMap((ingress): Ingress | [] => {
    const { annotations = {}, name } = ingress.metadata;
    const rules = (ingress.spec?.rules ?? []).flatMap(({ host = '', http }) =>
      http && names.has(host) ? { host: names.get(host) ?? '', http } : [],
    );
    if (rules.length === 0 || annotations[`${nginxPrefix}permanent-redirect`] !== undefined) return [];
    const rewrites = rewritesOf(ingress, planned);
    for (const [reference, each] of rewrites)
      used.set(reference, { ...each, metadata: metadataOf(each.metadata.name) });
    const own = {
      ...Object.fromEntries(Object.entries(annotations).filter(([key]) => keptAnnotations.includes(key))),
      ...(rewrites.size > 0 && { [middlewaresKey]: [...rewrites.keys()].join(',') }),
      [`${nginxPrefix}auth-type`]: 'basic',
      [`${nginxPrefix}auth-secret`]: previewUsersName,
      [`${nginxPrefix}configuration-snippet`]: 'more_set_headers "X-Robots-Tag: noindex, nofollow";',
      // A browser sends no password with a preflight, so the proxy answers it, for the hosts of this preview only.
      [`${nginxPrefix}enable-cors`]: 'true',
      [`${nginxPrefix}cors-allow-origin`]: [...names.values()].map(urlOf).join(','),
      [`${nginxPrefix}cors-allow-methods`]: '*',
      [`${nginxPrefix}cors-allow-headers`]: '*',
      ...(isHttps && isOrdered && { [tlsAcmeAnnotation]: 'true' }),
    };
    const hosts = [...new Set(rules.map(({ host }) => host))];
    const tls = hosts.map((host) => ({ hosts: [host], ...(isOrdered && { secretName: `${host}-tls` }) }));
    const spec = { ingressClassName: 'berth', rules, ...(isHttps && { tls }) };
    return {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'Ingress',
      metadata: { ...metadataOf(name), annotations: own },
      spec,
    };
  });
  return { objects: [...used.values(), ...ingresses], hosts: [...names.values()] };
}

/** By reference, in their order. Other middlewares could ask a server outside the copy, or redirect to production. */
function rewritesOf(
  object: ApiObject,
  all: readonly ApiObject[],
  seen = new Set<string>(),
): ReadonlyMap<string, RouteMiddleware> {
  return new Map(
    referencesOf(object).flatMap((reference) => {
      const own = all.find(
        (each): each is RouteMiddleware =>
          each.kind === 'RouteMiddleware' && each.metadata.name === middlewareObjectName(reference),
      );
      if (own === undefined || seen.has(reference)) return [];
      if (own.spec.chain) return [...rewritesOf(own, all, seen.add(reference))];
      return Object.keys(own.spec).every((type) => rewritingTypes.includes(type)) ? [[reference, own] as const] : [];
    }),
  );
}
