import {
  type ExternalAuth,
  type HeaderValue,
  type HostPattern,
  type PathRewrite,
  type RouteAction,
  type RouteFilter,
  resources,
} from '@berth/api';
import { parseUsers } from '@berth/proxy';
import { headerName } from '../annotations/annotation-reader.ts';
import { nginxPrefix } from '../annotations/annotation-row.ts';
import { authDestination } from '../inputs/auth-destination.ts';
import { isWildcard } from '../inputs/host-patterns.ts';
import { patternError } from '../inputs/path-patterns.ts';
import { namespaceOf } from '../inputs/route-inputs.ts';
import type { StepView } from '../inputs/step-cache.ts';
import { type BasicAuthOptions, signInUrlFor } from '../nginx/nginx-auth.ts';
import { headerOf } from '../nginx/nginx-snippets.ts';
import { type IngressDraft, needsTls, ruleHosts } from './ingress-draft.ts';

export type IngressFilters = (host: HostPattern, action: RouteAction, rewrite?: PathRewrite) => Iterable<RouteFilter>;

const charactersPerStep = 100;

/** Defines the order of the filters of an Ingress. Its Secrets and ConfigMaps are resolved once for all its routes. */
export function ingressFilters(view: StepView, draft: IngressDraft): IngressFilters {
  const { basicAuth, cors, customHeaders, filters, sources } = draft.options;
  const secured = (filter: RouteFilter): RouteFilter =>
    filter.type === 'basicAuth' && needsTls(draft) ? { ...filter, needsTls: true } : filter;
  const first = [...draft.traefik.filters.map(secured), ...responseHeaders(view, draft, customHeaders), ...filters];
  const auth = draft.options.auth && withHeaders(view, draft, draft.options.auth);
  const password = basicAuth && passwordCheck(view, draft, basicAuth).map(secured);
  return function* (host, action, rewrite) {
    yield* first;
    // A denied client and a preflight request are not asked to authenticate, and no body is read without the password.
    if (sources) yield sources;
    if (!password) yield* bodyLimit(draft, action);
    if (cors) yield { type: 'cors', ...cors };
    if (password) yield* [...password, ...bodyLimit(draft, action)];
    if (auth) yield { type: 'forwardAuth', ...authOn(view, draft, auth, host) };
    if (action.type === 'forward') yield* requestChanges(draft, rewrite);
  };
}

/** The annotation replaces the limit of the Entrance, also with 0 or a larger size. */
function bodyLimit({ entrance, options }: IngressDraft, action: RouteAction): readonly RouteFilter[] {
  const hasBodies = action.type === 'forward' && !options.isPassthrough;
  const bytesMax = options.bodyBytesMax ?? (hasBodies && entrance.spec.maxRequestBodyBytes);
  return bytesMax ? [{ type: 'bodyLimit', bytesMax }] : [];
}

function* requestChanges({ options }: IngressDraft, path: PathRewrite | undefined): Iterable<RouteFilter> {
  const { forwardedPrefix, requestHeaders, upstreamHost: host } = options;
  const headers = [...requestHeaders];
  if (host?.includes('$')) headers.push({ name: 'Host', value: host, hasVariables: true });
  if (path && forwardedPrefix) headers.push({ name: 'X-Forwarded-Prefix', value: forwardedPrefix });
  if (headers.length > 0) yield headerFilter('requestHeaders', headers);
  if (host?.includes('$') === false) yield { type: 'requestHeaders', set: [{ name: 'host', value: host }] };
  if (path) yield { type: 'rewritePath', path };
}

function headerFilter(type: 'requestHeaders' | 'responseHeaders', headers: readonly HeaderValue[]): RouteFilter {
  const remove = headers.flatMap(({ name, value }) => (value ? [] : name));
  return { type, set: headers.filter(({ value }) => value), remove };
}

/** The proxy compiles the expressions of snippets for each route that has them. */
export function checkPatterns({ errors, meter, options }: IngressDraft): void {
  for (const filter of options.filters) {
    const pattern = filter.type === 'respond' ? filter.pathPattern : filter.type === 'redirectUrl' && filter.pattern;
    const error = pattern && patternError(meter, pattern);
    if (error) errors.add(`in a snippet, ${error}`);
  }
}

/** The data of an object that an annotation names, or why it cannot be read. */
function dataOf(
  view: StepView,
  { ingress, meter }: IngressDraft,
  kind: 'configMaps' | 'secrets',
  annotation: string,
  reference: string,
): Readonly<Record<string, string>> | string {
  const namespace = namespaceOf(ingress);
  const key = reference.includes('/') ? reference : `${namespace}/${reference}`;
  const title = `annotation ${nginxPrefix}${annotation} names the ${resources[kind].kind} ${key}`;
  if (!key.startsWith(`${namespace}/`))
    return `${title}, but must name one of the namespace ${namespace}; copy it there`;
  const object = kind === 'secrets' ? view.of(resources.secrets).get(key) : view.of(resources.configMaps).get(key);
  if (object === undefined) return `${title}, which does not exist; create it`;
  const data = object.data ?? {};
  meter.charge({
    steps: Object.values(data).reduce((sum, { length }) => sum + 1 + Math.floor(length / charactersPerStep), 0),
  });
  return data;
}

function responseHeaders(view: StepView, draft: IngressDraft, reference: string | undefined): readonly RouteFilter[] {
  if (reference === undefined) return [];
  const data = dataOf(view, draft, 'configMaps', 'custom-headers', reference);
  if (typeof data === 'string') {
    draft.warnings.add(data);
    return [];
  }
  const headers = Object.entries(data).map(([name, value]) => ({ name, value: value.trim() }));
  const invalid = headers.find(({ name, value }) => !headerName.test(name) || !/^[ -~]{0,4096}$/.test(value));
  if (invalid === undefined) return [headerFilter('responseHeaders', headers)];
  draft.warnings.add(
    `the ConfigMap ${reference} is ignored; make ${invalid.name} a header with one line of ASCII text`,
  );
  return [];
}

function withHeaders(
  view: StepView,
  draft: IngressDraft,
  { headersFrom, ...auth }: NonNullable<IngressDraft['options']['auth']>,
): ExternalAuth {
  const data =
    headersFrom === undefined ? {} : dataOf(view, draft, 'configMaps', 'auth-proxy-set-headers', headersFrom);
  const headers: HeaderValue[] = [];
  if (typeof data === 'string') draft.errors.add(data);
  else
    for (const [name, value] of Object.entries(data)) {
      const header = headerOf(name, value.trim());
      if (header !== undefined) headers.push(header);
      else draft.errors.add(`${name} in the ConfigMap ${headersFrom} must be a header with only request variables`);
    }
  return {
    ...auth,
    ...(auth.signInUrl && { signInUrl: signInUrlFor(auth.signInUrl, ruleHosts(draft.ingress)) }),
    ...(headers.length > 0 && { setHeaders: [...headers, ...(auth.setHeaders ?? [])] }),
  };
}

function passwordCheck(
  view: StepView,
  draft: IngressDraft,
  { isMap, secret, ...settings }: BasicAuthOptions,
): readonly RouteFilter[] {
  const data = dataOf(view, draft, 'secrets', 'auth-secret', secret);
  if (typeof data === 'string') {
    draft.errors.add(data);
    return [];
  }
  const lines = isMap
    ? Object.entries(data).map(([user, hash]) => `${user}:${atob(hash).trim()}`)
    : [atob(data['auth'] ?? '')];
  const parsed = parseUsers(new TextDecoder().decode(Uint8Array.from(lines.join('\n'), (each) => each.charCodeAt(0))));
  if ('users' in parsed) return [{ type: 'basicAuth', ...settings, ...parsed, removeHeader: true }];
  draft.errors.add(
    `${isMap ? '' : 'the key auth of '}the Secret ${secret} must have users for basic authentication: ${parsed.error}`,
  );
  return [];
}

/** Fills in `$host`, and checks that the namespace may use the server. */
function authOn(
  view: StepView,
  { errors, ingress }: IngressDraft,
  auth: ExternalAuth,
  host: HostPattern,
): ExternalAuth {
  const url = isWildcard(host) ? auth.url : auth.url.replaceAll(/\$host\b/g, host);
  const destination = /^https?:\/\/[^/]*\$/.test(url)
    ? { refusal: 'its host may have no other variable than $host, and that requires rules with exact host names' }
    : authDestination(view, namespaceOf(ingress), url);
  if (!('refusal' in destination)) return { ...auth, url, destination };
  errors.add(`annotation ${nginxPrefix}auth-url: ${destination.refusal}`);
  return auth;
}
