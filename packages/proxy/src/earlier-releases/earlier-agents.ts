// Writes entries for agents before 0.2.0. Every node gets this form, because a downgraded agent serves it from disk.
import type { ExternalAuth, HeaderChanges, ProxyFrontend, ProxyRoute, RouteFilter } from '@berth/api';
import type { ProxySectionEntry } from '@berth/api/ingress';
import type { EarlierRoute, SentEntry } from './earlier-servers.ts';

const sent = new WeakMap<ProxySectionEntry, SentEntry>();

/** The form of an entry for agents of every release. The same entry always gives the same object. */
export function sectionEntry(entry: ProxySectionEntry): ProxySectionEntry {
  if (entry.kind !== 'route' && entry.kind !== 'frontend') return entry;
  const known = sent.get(entry);
  if (known !== undefined) return known;
  const earlier = earlierForm(entry) ?? refusedForm(entry);
  const result = earlier === entry ? entry : { ...earlier, current: entry };
  sent.set(entry, result);
  return result;
}

/** Whether an agent before 0.2.0 refuses to serve the entry. */
export function needsNewAgent(entry: ProxySectionEntry): boolean {
  return (entry.kind === 'route' || entry.kind === 'frontend') && earlierForm(entry) === undefined;
}

function refusedForm(entry: ProxyRoute | ProxyFrontend): ProxySectionEntry {
  // An agent does not listen for a frontend with an invalid port.
  if (entry.kind === 'frontend') return { kind: 'frontend', protocol: entry.protocol, port: 0 };
  return { kind: 'route', source: entry.source, action: { type: 'respond', status: 503 } };
}

/** Undefined if the earlier fields cannot express the entry's protection. */
function earlierForm(entry: ProxyRoute | ProxyFrontend): ProxySectionEntry | undefined {
  if (entry.kind === 'frontend') {
    const { allowSources, trustedProxies = [], proxyProtocolSources = [] } = entry;
    return allowSources === undefined && trustedProxies.length + proxyProtocolSources.length === 0 ? entry : undefined;
  }
  const { kind, source, action, timeoutMs, filters = [] } = entry;
  if (action.type === 'forward' && action.targets.some(({ external }) => external !== undefined)) return undefined;
  if (filters.length === 0) return entry;
  let route: EarlierRoute | undefined = { kind, source, action, ...(timeoutMs === undefined ? {} : { timeoutMs }) };
  for (const filter of filters) {
    if (route === undefined) break;
    if (filter.type === 'redirectScheme' && filter.isCertain === true) {
      const { status, scheme, port } = filter;
      return { ...route, action: { type: 'redirect', status, scheme, ...(port === undefined ? {} : { port }) } };
    }
    route = withFilter(route, filter);
  }
  return route;
}

function withFilter(route: EarlierRoute, filter: RouteFilter): EarlierRoute | undefined {
  const once = <Field extends keyof EarlierRoute>(field: Field, value: EarlierRoute[Field]) =>
    route[field] === undefined ? { ...route, [field]: value } : undefined;
  switch (filter.type) {
    case 'sources': {
      const allowed = filter.allow === undefined ? route : once('allowSources', filter.allow);
      return allowed && { ...allowed, denySources: [...(route.denySources ?? []), ...(filter.deny ?? [])] };
    }
    case 'bodyLimit':
      return once('bodyBytesMax', filter.bytesMax);
    case 'cors':
      return filter.dialect === undefined ? once('cors', filter) : undefined;
    case 'forwardAuth':
      return isEarlierAuth(filter) && (route.rewrite ?? route.requestHeaders) === undefined
        ? once('auth', filter)
        : undefined;
    case 'requestHeaders':
      return hasVariables(filter) ? undefined : { ...route, requestHeaders: joined(route.requestHeaders, filter) };
    case 'responseHeaders':
      if (filter.keepExisting === true || hasVariables(filter)) return route;
      return { ...route, responseHeaders: joined(filter, route.responseHeaders) };
    case 'rewritePath':
      return once('rewrite', { path: filter.path });
    // Earlier releases served routes with these settings, and ignored the settings.
    case 'rateLimit':
    case 'concurrencyLimit':
    case 'compress':
      return route;
    default:
      return undefined;
  }
}

function isEarlierAuth(auth: ExternalAuth): boolean {
  const { dialect = 'nginx', method = 'GET', setHeaders = [], responseHeaderPrefixes = [] } = auth;
  const hasNewVariable = /\$(?!(?:host|(?:best_)?http_host|scheme|(?:escaped_)?request_uri)\b)[a-z{]/.test(auth.url);
  const hasNewHeaders =
    auth.requestHeaders !== undefined ||
    (auth.renamedHeaders ?? []).length + setHeaders.length + responseHeaderPrefixes.length > 0;
  return dialect === 'nginx' && method === 'GET' && !hasNewHeaders && !hasNewVariable;
}

function hasVariables({ set = [], add = [] }: HeaderChanges): boolean {
  return [...set, ...add].some((header) => header.hasVariables === true && header.value.includes('$'));
}

function joined(first: HeaderChanges = {}, { set = [], add = [], remove = [] }: HeaderChanges = {}): HeaderChanges {
  const replaced = new Set([...remove, ...set.map(({ name }) => name)].map((name) => name.toLowerCase()));
  const kept = (headers: HeaderChanges['set'] = []) => headers.filter(({ name }) => !replaced.has(name.toLowerCase()));
  return {
    remove: [...(first.remove ?? []), ...remove],
    set: [...kept(first.set), ...set],
    add: [...kept(first.add), ...add],
  };
}
