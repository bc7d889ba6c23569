// Reads the route entries of releases up to 0.6.0, from a checkpoint on disk or from a server of the previous release.
import type { CorsPolicy, ExternalAuth, HeaderChanges, PathRewrite, ProxyRoute, RouteFilter } from '@berth/api';
import type { ProxySectionEntry } from '@berth/api/ingress';

/** These steps apply after `filters`, in the order of the fields. Agents before 0.2.0 know no others. */
export interface EarlierRoute extends ProxyRoute {
  readonly responseHeaders?: HeaderChanges;
  readonly allowSources?: readonly string[];
  readonly denySources?: readonly string[];
  readonly bodyBytesMax?: number;
  readonly cors?: CorsPolicy;
  readonly auth?: ExternalAuth;
  readonly requestHeaders?: HeaderChanges;
  readonly rewrite?: { readonly host?: string; readonly path?: PathRewrite };
}

/** Servers from 0.2.0 to 0.6.0 wrap an entry in the form of an earlier release, with the real one in `current`. */
export type SentEntry = ProxySectionEntry & { readonly current?: ProxySectionEntry };

const converted = new WeakMap<SentEntry, ProxySectionEntry>();

/** Returns the same value for the same entry. */
export function currentEntry(sent: SentEntry): ProxySectionEntry {
  const entry = converted.get(sent) ?? convert(sent);
  converted.set(sent, entry);
  return entry;
}

/** The entry is not validated yet. An unknown shape must not throw here, or it would stop all other routes. */
function convert(sent: SentEntry): ProxySectionEntry {
  const entry = sent.current ?? sent;
  return entry.kind === 'route' ? withFilters(entry) : entry;
}

function withFilters(entry: EarlierRoute): ProxyRoute & { readonly filters: readonly RouteFilter[] } {
  const { allowSources, denySources, bodyBytesMax, cors, auth, ...changes } = entry;
  const { responseHeaders, requestHeaders, rewrite, ...route } = changes;
  const filters = [route.filters ?? []].flat();
  if (responseHeaders !== undefined) filters.push({ ...responseHeaders, type: 'responseHeaders' });
  if (allowSources !== undefined) filters.push({ type: 'sources', allow: allowSources });
  if (denySources !== undefined) filters.push({ type: 'sources', deny: denySources });
  if (bodyBytesMax !== undefined) filters.push({ type: 'bodyLimit', bytesMax: bodyBytesMax });
  if (cors !== undefined) filters.push({ ...cors, type: 'cors' });
  if (auth !== undefined) filters.push({ ...auth, type: 'forwardAuth' });
  if (route.action?.type !== 'forward') return { ...route, filters };
  if (requestHeaders !== undefined) filters.push({ ...requestHeaders, type: 'requestHeaders' });
  if (rewrite?.host) filters.push({ type: 'requestHeaders', set: [{ name: 'host', value: rewrite.host }] });
  if (rewrite?.path !== undefined) filters.push({ type: 'rewritePath', path: rewrite.path });
  return { ...route, filters };
}
