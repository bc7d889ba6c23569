import type { CorsPolicy, HeaderChanges, PathRewrite, ProxyRoute, RouteAction } from '@berth/api';
import { encodedPath, literal, normalizedPrefix, regex, word } from './config-text.ts';

/** The rules that reject a request because of its client or size. */
export function accessRules({ allowSources, denySources = [], bodyBytesMax = 0 }: ProxyRoute): string[] {
  return [
    ...(allowSources ?? []).map((range) => `acl allowed src ${range}`),
    ...(allowSources === undefined
      ? []
      : [`http-request deny deny_status 403${allowSources.length === 0 ? '' : ' unless allowed'}`]),
    ...denySources.map((range) => `acl denied src ${range}`),
    ...(denySources.length === 0 ? [] : ['http-request deny deny_status 403 if denied']),
    ...(bodyBytesMax === 0
      ? []
      : [`http-request deny deny_status 413 if { req.hdr_val(content-length) gt ${bodyBytesMax} }`]),
  ];
}

/** `http-after-response` also covers the responses that the proxy makes itself. */
export function headerRules(phase: 'http-request' | 'http-after-response', changes: HeaderChanges = {}): string[] {
  const { set = [], add = [], remove = [] } = changes;
  return [
    ...remove.map((name) => `${phase} del-header ${word(name)}`),
    ...set.map(({ name, value }) => `${phase} set-header ${word(name)} ${literal(value)}`),
    ...add.map(({ name, value }) => `${phase} add-header ${word(name)} ${literal(value)}`),
  ];
}

export function pathRules(rewrite: PathRewrite | undefined): string[] {
  if (rewrite === undefined) return [];
  if (rewrite.type === 'full') return [`http-request set-path ${literal(encodedPath(rewrite.value) || '/')}`];
  if (rewrite.type === 'prefix') {
    const { length } = normalizedPrefix(rewrite.from);
    const to = encodedPath(rewrite.value).replace(/\/$/, '');
    return [
      to === ''
        ? `http-request replace-path '^.{${length}}/?(.*)' '/\\1'`
        : `http-request replace-path '^.{${length}}(.*)' '${literal(to)}\\1'`,
    ];
  }
  const parts = `/${rewrite.value.replace(/^\//, '')}`.split(/(\$[1-9])/).filter((part) => part !== '');
  const to = parts.map((part) => (/^\$[1-9]$/.test(part) ? `\\${part[1]}` : literal(encodedPath(part)))).join('');
  return [
    `http-request replace-path ${regex(rewrite.pattern, 'start', rewrite)} '${to}'`,
    'http-request normalize-uri path-merge-slashes',
    // A group can begin in the middle of a segment, and so make a dot segment that the request did not have.
    "http-request deny deny_status 400 if { path -m reg '/\\.\\.(/|%2F|$)' }",
  ];
}

export function redirectRules(redirect: Extract<RouteAction, { type: 'redirect' }>): string[] {
  const { scheme, host, port, status } = redirect;
  const schemePort = { http: 80, https: 443 };
  const fixedPort = port ?? (scheme === undefined ? undefined : schemePort[scheme]);
  const origin = `%[var(txn.scheme)]://${host ?? '%[var(txn.host)]'}`;
  const send = (authority: string) => `http-request redirect location ${authority}%[pathq] code ${status}`;
  return [
    ...pathRules(redirect.path),
    `http-request set-var(txn.scheme) ${scheme === undefined ? 'req.fhdr(x-forwarded-proto)' : `str(${scheme})`}`,
    `http-request set-var(txn.port) ${fixedPort === undefined ? 'req.fhdr(x-forwarded-port)' : `str(${fixedPort})`}`,
    `${send(origin)} if { var(txn.scheme),concat(:,txn.port) -m str http:80 https:443 }`,
    send(`${origin}:%[var(txn.port)]`),
  ];
}

export function corsRules(cors: CorsPolicy | undefined): string[] {
  if (cors === undefined) return [];
  const { allowOrigins, allowMethods = [], allowHeaders = [], allowCredentials = false, maxAgeSeconds = 5 } = cors;
  // With credentials, browsers read `*` as a name.
  const exposed = (cors.exposeHeaders ?? []).filter((name) => name !== '*' || !allowCredentials);
  const respond = (name: string, value: string, condition: string) =>
    `http-after-response set-header access-control-${name} ${value} if ${condition}`;
  const list = (name: string, names: readonly string[], variable: string) => {
    if (names.includes('*'))
      return [
        respond(name, `%[var(txn.${variable})]`, `cors_allowed cors_preflight { var(txn.${variable}) -m found }`),
      ];
    return names.length === 0 ? [] : [respond(name, literal(names.join(', ')), 'cors_allowed cors_preflight')];
  };
  return [
    'acl cors_origin always_false',
    ...allowOrigins.map((origin) => `acl cors_origin req.fhdr(origin) -m reg -- ${originPattern(origin)}`),
    'acl cors_allowed var(txn.cors_origin) -m found',
    'acl cors_preflight var(txn.cors_method) -m found',
    'http-request set-var(txn.cors_origin) req.fhdr(origin) if cors_origin',
    'http-request set-var(txn.cors_method) req.fhdr(access-control-request-method) if METH_OPTIONS { req.fhdr(origin) -m found }',
    'http-request set-var(txn.cors_headers) req.fhdr(access-control-request-headers) if cors_preflight',
    'http-request return status 204 if cors_preflight',
    'http-after-response del-header access-control- -m beg',
    'http-after-response add-header vary Origin',
    respond('allow-origin', '%[var(txn.cors_origin)]', 'cors_allowed'),
    ...(allowCredentials ? [respond('allow-credentials', 'true', 'cors_allowed')] : []),
    ...(exposed.length === 0 ? [] : [respond('expose-headers', literal(exposed.join(', ')), 'cors_allowed')]),
    ...list('allow-methods', allowMethods, 'cors_method'),
    ...list('allow-headers', allowHeaders, 'cors_headers'),
    respond('max-age', String(maxAgeSeconds), 'cors_allowed cors_preflight'),
  ];
}

function originPattern(origin: string): string {
  if (origin === '*') return regex('.+', 'whole');
  const pattern = origin
    .replace(/^(http:.*):80$|^(https:.*):443$/, '$1$2')
    .replaceAll(/[.[\]]/g, '\\$&')
    .replaceAll('*', '[a-z0-9.-]+');
  return regex(pattern, 'whole', { ignoreCase: true });
}
