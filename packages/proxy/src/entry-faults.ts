import type { ProxyRoute, ProxyRule, RouteAction, RouteTarget } from '@berth/api';
import type { ProxySectionEntry } from '@berth/api/ingress';
import { pemOf } from './config-text.ts';
import { checkAffinity, checkFilters, checkRedirect } from './filter-checks.ts';
import {
  checkAuthority,
  checkHeaders,
  checkInteger,
  checkPath,
  checkPattern,
  checkRanges,
  checkRewrite,
  checkText,
  checkToken,
  expect,
  hostName,
} from './value-checks.ts';

export type ProxyEntries = Readonly<Record<string, ProxySectionEntry>>;

/** A configuration line has at most 64 words. */
const conditionsMax = 48;
const weightMax = 1_000_000;

/**
 * Why entries cannot be served, by key. The fault of a rule is listed under the key of its route. A faulty route
 * responds with 500, and other faulty entries are left out.
 */
export function routeFaults(entries: ProxyEntries): Map<string, string> {
  const faults = new Map<string, string>();
  for (const [key, entry] of Object.entries(entries)) {
    const found = checked.get(entry) ?? faultsOf(entry);
    checked.set(entry, found);
    for (const { fault, route = key } of found) if (!faults.has(route)) faults.set(route, fault);
  }
  return faults;
}

type EntryFaults = readonly { readonly route?: string; readonly fault: string }[];

/** An entry keeps its identity until it changes, so only changes are checked. */
const checked = new WeakMap<ProxySectionEntry, EntryFaults>();

function faultsOf(entry: ProxySectionEntry): EntryFaults {
  const own = faultOf(entry, checkEntry);
  if (own !== undefined) return [{ fault: own }];
  return (entry.kind === 'host' ? entry.rules : []).flatMap((rule) => {
    const fault = ruleFault(rule);
    return fault === undefined ? [] : { route: rule.route, fault };
  });
}

export function ruleFault(rule: ProxyRule): string | undefined {
  return faultOf(rule, checkRule);
}

/** Also catches the errors of an entry with an unknown shape, which a newer server may send. */
function faultOf<T>(value: T, check: (value: T) => void): string | undefined {
  try {
    check(value);
    return undefined;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

function checkEntry(entry: ProxySectionEntry): void {
  switch (entry.kind) {
    case 'frontend':
      checkInteger('the port', entry.port, 1, 65_535);
      checkRanges('a trusted proxy', entry.trustedProxies);
      checkRanges('a source of the PROXY protocol', entry.proxyProtocolSources);
      checkRanges('a source range', entry.allowSources);
      checkToken("the header with the client's address", entry.clientAddressHeader ?? 'x-forwarded-for');
      return;
    case 'binding':
      checkInteger('the port', entry.port, 1, 65_535);
      return;
    case 'host':
    case 'tlsHost': {
      const isValid = entry.host === '*' || hostName.test(entry.host.replace(/^\*\./, ''));
      expect(isValid, 'the host', entry.host, 'a lower-case host name, optionally with a leading "*."');
      expect(entry.kind === 'tlsHost' || Array.isArray(entry.rules), 'the rules', undefined, 'a list');
      return;
    }
    case 'route':
      checkRoute(entry);
      return;
    case 'certificate':
      if (pemOf(entry.chainPem, 'CERTIFICATE') === '') throw new Error('the chain has no PEM certificate');
      if (pemOf(entry.keyPem, '(?:RSA |EC )?PRIVATE KEY') === '') throw new Error('the key is no unencrypted PEM key');
      return;
    case 'challenge':
      expect(/^[\w-]{1,256}$/.test(entry.token), 'the token', entry.token, 'base64url');
      expect(/^[\w.-]{1,512}$/.test(entry.keyAuthorization), 'the response', '…', 'base64url with a dot');
      if (entry.temporary)
        expect(
          /^[a-z0-9][a-z0-9.-]{0,252}$/.test(entry.temporary.host),
          'the host',
          entry.temporary.host,
          'a DNS name',
        );
      return;
    case 'endpoints':
      expect(Array.isArray(entry.endpoints) && entry.service.name !== '', 'the endpoints', undefined, 'a list');
      return;
    case 'clusterAddresses':
      checkRanges('an address of the cluster', [
        ...entry.ranges,
        ...entry.entrances.flatMap(({ addresses }) => addresses),
      ]);
      return;
    case 'requestLog':
    case 'loggedNamespace':
      return;
    default:
      entry satisfies never;
  }
}

function checkRule({ path, method, headers = [], query = [] }: ProxyRule): void {
  if (path.type === 'regex') checkPattern('the path', path.value);
  else checkPath('the path', path.value);
  if (method !== undefined) checkToken('the method', method);
  checkInteger('the number of header and query matches', headers.length + query.length, 0, conditionsMax);
  for (const { name, type, value } of [...headers, ...query]) {
    checkToken('the name of a header or query parameter', name);
    if (type === 'regex') checkPattern(`the match of ${name}`, value);
    else checkText(`the match of ${name}`, value);
  }
}

function checkRoute(route: ProxyRoute): void {
  const { source } = route;
  for (const text of [source.kind, source.namespace, source.name]) checkText("the route's name", text);
  checkInteger('the timeout', route.timeoutMs ?? 0, 0, Number.MAX_SAFE_INTEGER);
  checkFilters(route.filters ?? []);
  if (route.affinity !== undefined) checkAffinity(route.affinity);
  checkAction(route.action);
}

function checkAction(action: RouteAction): void {
  if (action.type === 'forward') {
    checkInteger('the number of backends', action.targets.length, 0, 1000);
    for (const target of action.targets) checkTarget(target);
  } else if (action.type === 'redirect') {
    checkRedirect(action);
    checkAuthority('the redirect host', action.host);
    checkRewrite(action.path);
  } else checkInteger('the status', action.status, 200, 599);
}

function checkTarget({ weight, service, external, tls, requestHeaders, responseHeaders }: RouteTarget): void {
  checkInteger('the weight', weight, 0, weightMax);
  if (external !== undefined) {
    expect(
      service === undefined && hostName.test(external.host),
      'the external host',
      external.host,
      'a lower-case host name in place of a Service',
    );
    checkInteger('the external port', external.port, 1, 65_535);
  }
  const serverName = tls?.serverName;
  if (serverName !== undefined) expect(hostName.test(serverName), 'the server name', serverName, 'a host name');
  if (tls?.caPem !== undefined && pemOf(tls.caPem, 'CERTIFICATE') === '')
    throw new Error("the backend's CA bundle has no PEM certificate");
  checkHeaders(requestHeaders);
  checkHeaders(responseHeaders);
}
