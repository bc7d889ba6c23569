import type { BasicAuthFilter, ExternalAuth } from '@berth/api';
import { checkedAuthUrl } from './auth-url.ts';
import { hexOf, literal, word } from './config-text.ts';
import { exemption, type FilterContext, isSet, namespaceId, when } from './filter-context.ts';
import { headerValue, lookalikeRules } from './header-rules.ts';
import { urlEncoding, withVariables } from './request-variables.ts';

const forwardedHeaders = [
  ...['for', 'proto', 'host', 'port', 'method', 'uri'].map((name) => `x-forwarded-${name}`),
  'x-original-url',
  'x-original-method',
];
const originalUrl = withVariables('$scheme://$http_host$request_uri');

function verdictIs(verdict: string): string {
  return `{ var(txn.verdict) -m str ${verdict} }`;
}

/** An argument of a Lua action, which must not be empty. */
function listOf(tokens: readonly string[]): string {
  return word(`,${tokens.join(',')},`);
}

function namesOf(names: readonly string[]): string {
  return listOf(names.map((name) => name.toLowerCase()));
}

/** Removes the client's own identity headers, also if the client is exempt from authentication. */
function removalRules(names: readonly string[], prefixes: readonly string[] = []): string[] {
  if (names.length + prefixes.length === 0) return [];
  return [
    'http-request unset-var(txn.removed)',
    `http-request lua.remove_identity ${namesOf(names)} ${namesOf(prefixes)}`,
    `http-request deny deny_status 500 unless ${isSet('removed')}`,
  ];
}

export function basicAuthRules(filter: BasicAuthFilter, context: FilterContext): string[] {
  const { id, passwordSocket, source } = context;
  const { realm, userHeader } = filter;
  const { rules, applies } = exemption(context, filter.exempt);
  const users = context.list(filter.users.map(({ name, hash }) => `${hexOf(name)} ${hash}`));
  const challenge = literal(`Basic realm="${realm.replaceAll(/["\\]/g, '\\$&')}"`);
  const text = 'content-type text/plain string';
  const isPlain = [
    '!{ var(txn.scheme) -m str https }',
    '!{ var(txn.host) -m str localhost }',
    '!{ var(txn.host) -m end .localhost }',
  ];
  const refusal = '"403 Forbidden: this site has a password, which it accepts only over HTTPS\\n"';
  return [
    ...rules,
    ...(filter.needsTls === true
      ? [`http-request return status 403 ${text} ${refusal}${when(...applies, ...isPlain)}`]
      : []),
    `http-request set-var(txn.${id}_hash) http_auth_user,hex,map_str(${users}) if { http_auth_type -m str Basic }`,
    'http-request set-var(txn.verdict) str(denied)',
    `http-request unset-var(txn.verdict) if ${isSet(`${id}_hash`)}`,
    `http-request lua.check_password ${word(passwordSocket)} ${namespaceId(source)} ${id}${when(...applies, isSet(`${id}_hash`))}`,
    `http-request return status 401 ${text} "401 Unauthorized\\n" hdr www-authenticate ${challenge}${when(...applies, verdictIs('denied'))}`,
    `http-request return status 429 ${text} "Too Many Requests" hdr retry-after 1 if ${verdictIs('busy')}`,
    `http-request deny deny_status 503${when(...applies, `!${verdictIs('admitted')}`)}`,
    ...(userHeader === undefined
      ? []
      : [
          ...removalRules([userHeader]),
          `http-request set-header ${word(userHeader)} %[http_auth_user]${when(...applies)}`,
        ]),
    ...(filter.removeHeader === true ? ['http-request del-header authorization'] : []),
  ];
}

/** A request passes only with a 2xx status, so every failure denies it. */
export function forwardAuthRules(auth: ExternalAuth, context: FilterContext): string[] {
  const { dialect = 'nginx', method = 'GET', requestHeaders, responseHeaderPrefixes: prefixes = [] } = auth;
  const { cookies = dialect === 'nginx' ? 'onSuccess' : [] } = auth;
  const { rules, applies } = exemption(context, auth.exempt);
  const copies = [
    ...(auth.responseHeaders ?? []).map((name) => ({ from: name, to: name })),
    ...(auth.renamedHeaders ?? []),
  ];
  const args = [
    context.authSocket,
    context.authBackend(auth),
    dialect,
    word(method),
    requestHeaders === undefined ? 'all' : namesOf([...requestHeaders, ...forwardedHeaders]),
    typeof cookies === 'string' ? cookies : listOf(cookies),
    dialect === 'nginx' || auth.keepLocation === true ? 'none' : word(auth.url),
  ];
  const clearing = "http-request del-header '^x-berth-(set|auth)-' -m reg";
  const renames = namesOf(copies.map(({ from, to }) => `${from}=${to}`));
  return [
    // An authentication URL that leads back to a protected route would otherwise start requests without end.
    'http-request deny deny_status 500 unless { var(txn.asker) -m str client }',
    // With the host `private.test:a@public.test`, the server would judge another host than that of the route.
    "http-request deny deny_status 400 unless { var(txn.authority) -m reg '^([\\w.-]+|\\[[\\w:.]+\\])(:\\d*)?$' }",
    ...rules,
    clearing,
    ...lookalikeRules([
      'x-original-url',
      'x-original-method',
      'x-auth-request-redirect',
      ...(auth.setHeaders ?? []).map(({ name }) => name),
    ]),
    ...questionHeaders(auth).map(([name, value]) => `http-request set-header ${word(name)} ${value}`),
    'http-request unset-var(txn.verdict)',
    `http-request lua.authenticate ${args.join(' ')}${when(...applies)}`,
    clearing,
    `http-request use-service lua.send_denial if ${verdictIs('denied')}`,
    `http-request deny deny_status 500${when(...applies, `!${verdictIs('admitted')}`)}`,
    ...removalRules(
      copies.map(({ to }) => to),
      prefixes,
    ),
    ...(copies.length + prefixes.length === 0
      ? []
      : [`http-request lua.copy_identity ${renames} ${namesOf(prefixes)}${when(...applies)}`]),
    ...(context.ordinal === 0 ? [`http-response lua.add_cookies if ${isSet('has_cookies')}`] : []),
  ];
}

/** The headers from which the script makes its request. Only the server receives `x-berth-set-NAME`, as `NAME`. */
function questionHeaders(auth: ExternalAuth): (readonly [string, string])[] {
  const { authority, path } = checkedAuthUrl(auth.url);
  const own = (auth.setHeaders ?? []).map((header) => [`x-berth-set-${header.name}`, headerValue(header)] as const);
  if (auth.dialect === 'traefik')
    return [
      ['x-berth-auth-uri', literal(path)],
      ['x-berth-set-host', authority],
      ['x-berth-set-x-forwarded-method', '%[method]'],
      ['x-berth-set-x-forwarded-uri', '%[pathq]'],
      ...own,
    ];
  return [
    ['x-berth-auth-uri', withVariables(path)],
    ['x-berth-set-host', authority],
    ['x-berth-set-x-auth-request-redirect', '%[var(txn.uri)]'],
    // The pod receives these four too.
    ['x-original-url', originalUrl],
    ['x-original-method', '%[method]'],
    ['x-forwarded-method', '%[method]'],
    ['x-forwarded-uri', '%[var(txn.uri)]'],
    ...(auth.signInUrl ? [['x-berth-auth-sign-in', signInLocation(auth)] as const] : []),
    ...own,
  ];
}

function signInLocation({ signInUrl = '', signInParameter = 'rd' }: ExternalAuth): string {
  if (['?', '&'].some((mark) => signInUrl.includes(`${mark}${signInParameter}=`))) return withVariables(signInUrl);
  const parameter = literal(`${signInUrl.includes('?') ? '&' : '?'}${signInParameter}=`);
  return `${withVariables(signInUrl)}${parameter}%[req.fhdr(x-original-url),${urlEncoding}]`;
}
