import {
  type CorsPolicy,
  type ExternalAuth,
  type HeaderChanges,
  linearPattern,
  type PathRewrite,
  type ProxyRoute,
  type ProxyRule,
  type ProxySectionEntry,
  type RouteAction,
  type RouteTarget,
} from '@berth/api';
import { parseAuthUrl } from './auth-url.ts';
import { hexOf, pemOf } from './config-text.ts';

export type ProxyEntries = Readonly<Record<string, ProxySectionEntry>>;

const textBytesMax = 4096;
const patternBytesMax = 1024;
/** A configuration line has at most 64 words. */
const conditionsMax = 48;
const integerMax = 2 ** 31 - 1;
const weightMax = 1_000_000;
const token = /^[A-Za-z0-9!#$%&'*+.^_`|~-]{1,256}$/;
const hostName = /^[a-z0-9_][a-z0-9_.-]{0,252}$/;
/** A route that changed these could make one message look like two. */
const framingHeaders: ReadonlySet<string> = new Set(['content-length', 'transfer-encoding']);

/**
 * Why entries cannot be served, by key. The fault of a rule is listed under the key of its route. A faulty route
 * responds with 500, and other faulty entries are left out.
 */
export function routeFaults(entries: ProxyEntries): Map<string, string> {
  const faults = new Map<string, string>();
  const record = (key: string, fault: string | undefined): void => {
    if (fault !== undefined && !faults.has(key)) faults.set(key, fault);
  };
  for (const [key, entry] of Object.entries(entries)) {
    record(key, faultOf(entry, checkEntry));
    if (faults.has(key) || entry.kind !== 'host') continue;
    for (const rule of entry.rules) record(rule.route, ruleFault(rule));
  }
  return faults;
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

function expect(holds: boolean, field: string, found: unknown, expected: string): void {
  if (!holds) throw new Error(`${field} is ${JSON.stringify(found)?.slice(0, 100)}, but must be ${expected}`);
}

function checkEntry(entry: ProxySectionEntry): void {
  switch (entry.kind) {
    case 'frontend':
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
      return;
    case 'endpoints':
      expect(Array.isArray(entry.endpoints) && entry.service.name !== '', 'the endpoints', undefined, 'a list');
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
  const { allowSources = [], denySources = [], rewrite = {}, source } = route;
  for (const text of [source.kind, source.namespace, source.name]) checkText("the route's name", text);
  for (const range of [...allowSources, ...denySources]) {
    const isValid = /^(?:\d{1,3}(?:\.\d{1,3}){3}|[0-9A-Fa-f]*:[0-9A-Fa-f:.]+)(?:\/\d{1,3})?$/.test(range);
    expect(isValid, 'a source range', range, 'an IP address or a CIDR');
  }
  checkInteger('the body size limit', route.bodyBytesMax ?? 0, 0, Number.MAX_SAFE_INTEGER);
  checkInteger('the timeout', route.timeoutMs ?? 0, 0, Number.MAX_SAFE_INTEGER);
  if (route.cors !== undefined) checkCors(route.cors);
  if (route.auth !== undefined) checkAuth(route.auth);
  checkHeaders(route.requestHeaders);
  checkHeaders(route.responseHeaders);
  checkAuthority('the rewritten host', rewrite.host);
  checkRewrite(rewrite.path);
  checkAction(route.action);
}

function checkAction(action: RouteAction): void {
  if (action.type === 'forward') {
    checkInteger('the number of backends', action.targets.length, 0, 1000);
    for (const target of action.targets) checkTarget(target);
  } else if (action.type === 'redirect') {
    const { status, scheme = 'http' } = action;
    expect([301, 302, 303, 307, 308].includes(status), 'the redirect status', status, '301, 302, 303, 307 or 308');
    expect(scheme === 'http' || scheme === 'https', 'the redirect scheme', scheme, 'http or https');
    checkAuthority('the redirect host', action.host);
    checkInteger('the redirect port', action.port ?? 80, 1, 65_535);
    checkRewrite(action.path);
  } else checkInteger('the status', action.status, 200, 599);
}

function checkTarget({ weight, tls, requestHeaders, responseHeaders }: RouteTarget): void {
  checkInteger('the weight', weight, 0, weightMax);
  const serverName = tls?.serverName;
  if (serverName !== undefined) expect(hostName.test(serverName), 'the server name', serverName, 'a host name');
  if (tls?.caPem !== undefined && pemOf(tls.caPem, 'CERTIFICATE') === '')
    throw new Error("the backend's CA bundle has no PEM certificate");
  checkHeaders(requestHeaders);
  checkHeaders(responseHeaders);
}

function checkRewrite(rewrite: PathRewrite | undefined): void {
  if (rewrite === undefined) return;
  checkText('the new path', rewrite.value, patternBytesMax);
  if (rewrite.type === 'regex') checkPattern('the rewritten path', rewrite.pattern);
  else if (rewrite.value !== '') checkPath('the new path', rewrite.value);
  if (rewrite.type === 'prefix') checkPath('the replaced prefix', rewrite.from);
}

function checkHeaders({ set = [], add = [], remove = [] }: HeaderChanges = {}): void {
  for (const name of [...remove, ...[...set, ...add].map((header) => header.name)]) checkHeaderName(name);
  for (const { name, value } of [...set, ...add]) checkText(`the value of header ${name}`, value);
}

function checkHeaderName(name: string): void {
  checkToken('a header name', name);
  expect(!framingHeaders.has(name.toLowerCase()), 'a header name', name, 'a header that does not frame the message');
}

function checkCors(cors: CorsPolicy): void {
  for (const origin of cors.allowOrigins)
    expect(
      /^(?:\*|[a-z]+:\/\/[\w*.:[\]-]{1,300})$/i.test(origin),
      'a CORS origin',
      origin,
      '* or SCHEME://HOST[:PORT]',
    );
  for (const names of [cors.allowMethods ?? [], cors.allowHeaders ?? [], cors.exposeHeaders ?? []]) {
    for (const name of names) checkToken('a CORS method or header', name);
    checkText('a CORS list', names.join(', '));
  }
  checkInteger('the CORS maximum age', cors.maxAgeSeconds ?? 0, 0, integerMax);
}

function checkAuth({ url, signInUrl = '', responseHeaders = [] }: ExternalAuth): void {
  checkText('the authentication URL', url, patternBytesMax);
  expect(parseAuthUrl(url) !== undefined, 'the authentication URL', url, 'an http or https URL with a fixed host');
  checkText('the sign-in URL', signInUrl, patternBytesMax);
  for (const name of responseHeaders) checkHeaderName(name);
  checkText('the list of authentication headers', responseHeaders.join(' '));
}

function checkAuthority(field: string, host: string | undefined): void {
  if (host !== undefined) expect(/^[\w.-]{1,253}(?::\d{1,5})?$/.test(host), field, host, 'a host name');
}

function checkToken(field: string, text: string): void {
  expect(token.test(text), field, text, 'an HTTP token of at most 256 characters');
}

function checkText(field: string, text: string, bytesMax = textBytesMax): void {
  expect(!/[^\t -~\u{80}-\u{10ffff}]/u.test(text), field, text, 'text without control characters');
  expect(hexOf(text).length <= 2 * bytesMax, field, text, `at most ${bytesMax} bytes long`);
}

function checkPath(field: string, path: string): void {
  checkText(field, path, patternBytesMax);
  expect(path.startsWith('/'), field, path, 'a path that begins with /');
}

function checkPattern(field: string, pattern: string): void {
  checkText(field, pattern, patternBytesMax);
  // Alone, it cannot close the group that anchors it. In the group, it cannot quote the group's end.
  for (const text of [pattern, `(?:${pattern})`]) {
    const compiled = linearPattern(text);
    if ('error' in compiled) expect(false, field, pattern, `a regular expression in RE2 syntax (${compiled.error})`);
  }
}

function checkInteger(field: string, value: number, min: number, max: number): void {
  expect(Number.isInteger(value) && value >= min && value <= max, field, value, `an integer from ${min} to ${max}`);
}
