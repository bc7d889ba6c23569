import type { PathFilter, PathRewrite, RouteAction, SchemeRedirectFilter, UrlRedirectFilter } from '@berth/api';
import {
  encodedPath,
  hexOf,
  literal,
  normalizedPath,
  normalizedPrefix,
  quotedPattern,
  regex,
  substitution,
  word,
} from './config-text.ts';
import { type FilterContext, formatInto, isSet, when } from './filter-context.ts';
import { withVariables } from './request-variables.ts';

/** A group can begin in the middle of a segment, and so make a dot segment that the request did not have. */
const dotSegmentRule = "http-request deny deny_status 400 if { path -m reg '/\\.\\.(/|%2F|%5C|\\\\|;|$)' }";

function pathRules(rewrite: PathRewrite | undefined): string[] {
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
    dotSegmentRule,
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

export function pathFilterRules(filter: PathFilter, { id }: FilterContext): string[] {
  const result = `${id}_path`;
  const setPath = [`http-request set-path /%[var(txn.${result}),ltrim(/)] if ${isSet(result)}`, dotSegmentRule];
  if (filter.type === 'stripPrefix') {
    const { prefixes = [], patterns = [] } = filter;
    const pattern = [...prefixes.map((text) => quotedPattern(normalizedPath(text))), ...patterns]
      .map((each) => `(?:${each})`)
      .join('|');
    const matches = `{ path -m reg -- ${regex(pattern, 'start')} }`;
    return [
      `http-request set-var(txn.${result}) ${substitution('path', `^(?:${pattern})`, '/')} if ${matches}`,
      `http-request set-var(txn.prefix) ${substitution('path', `^(${pattern}).*`, '$1')} if ${isSet(result)}`,
      `http-request add-header x-forwarded-prefix %[var(txn.prefix)] if ${isSet(result)}`,
      ...setPath,
    ];
  }
  const remember = (...conditions: string[]) =>
    filter.originalHeader === undefined
      ? []
      : [`http-request set-header ${word(filter.originalHeader)} %[path]${when(...conditions)}`];
  if (filter.type === 'replaceInPath')
    return [
      ...replacementRules(result, 'path', filter.pattern, encodedPath(filter.value)),
      ...remember(isSet(result)),
      ...setPath,
    ];
  const { path } = filter;
  const conditions = path.type === 'regex' ? [`{ path -m reg -- ${regex(path.pattern, 'start', path)} }`] : [];
  return [...remember(...conditions), ...pathRules(path)];
}

/** If the sample has a match, sets the variable to the sample with all matches replaced. */
function replacementRules(variable: string, sample: string, pattern: string, value: string): string[] {
  return [
    scanRule(sample, pattern),
    `http-request set-var(txn.${variable}) ${substitution(sample, pattern, value, 'g')} if ${contains(sample, pattern)}`,
  ];
}

/** The limit of backtracking applies to each match alone. This expression finds all matches within one such limit. */
function scanRule(sample: string, pattern: string): string {
  return `http-request deny deny_status 400 unless { ${sample} -m reg -- ${regex(`(?:(?:(?>${pattern})|.)*+.?)*+`, 'whole')} }`;
}

function contains(sample: string, pattern: string): string {
  return `{ ${sample} -m reg -- ${regex(`.*?(?:${pattern})`, 'start')} }`;
}

function redirects(filter: SchemeRedirectFilter | UrlRedirectFilter, location: string, conditions: string): string[] {
  const { status, otherMethodsStatus = status } = filter;
  const send = (code: number) => `http-request redirect location ${location} code ${code} if ${conditions}`;
  return [...(otherMethodsStatus === status ? [] : [`${send(otherMethodsStatus)} !{ method GET }`]), send(status)];
}

export function schemeRedirectRules(filter: SchemeRedirectFilter): string[] {
  const { scheme, port, exceptPrefixes = [] } = filter;
  const suffix = port === undefined || port === (scheme === 'https' ? 443 : 80) ? '' : `:${port}`;
  const excepted = exceptPrefixes.map((text) => hexOf(normalizedPath(text))).join(' ');
  const conditions = `!{ req.fhdr(x-forwarded-proto) -m str ${scheme} }${excepted && ` !{ path,hex -m beg ${excepted} }`}`;
  return [keptPathRule(conditions), ...redirects(filter, `${scheme}://%[var(txn.host)]${suffix}%[pathq]`, conditions)];
}

export function urlRedirectRules(filter: UrlRedirectFilter, { id }: FilterContext): string[] {
  const { pattern, value } = filter;
  const [url, result] = ['var(txn.url)', `${id}_url`];
  const start = formatInto('url', '%[var(txn.scheme)]://%[req.fhdr(host)]%[pathq]');
  const send = (matches: string) =>
    redirects(filter, `%[var(txn.${result})]`, `${matches} !{ ${url},strcmp(txn.${result}) eq 0 }`);
  if (filter.hasVariables !== true)
    return [...start, ...replacementRules(result, url, pattern, value), ...send(isSet(result))];
  // HAProxy reads backslashes in a replacement as escapes, so the client's text must not become part of one.
  const groups = [...new Set(value.match(/\$[1-9]/g))].map(
    (group) => `http-request set-var(txn.group${group[1]}) ${substitution(url, `^.*?(?:${pattern}).*`, group)}`,
  );
  const parts = value
    .split(/\$([1-9])/)
    .map((part, at) => (at % 2 === 1 ? `%[var(txn.group${part})]` : withVariables(part)));
  return [
    ...start,
    scanRule(url, pattern),
    ...groups,
    ...formatInto(result, parts.join('')),
    ...send(contains(url, pattern)),
  ];
}

/** Restores the client's spelling of the path, if the frontend has kept it and no filter has changed the path. */
export function keptPathRule(...conditions: readonly string[]): string {
  return `http-request set-path %[var(txn.raw)]${when(isSet('raw'), '{ path,strcmp(txn.path) eq 0 }', ...conditions)}`;
}
