import type { PathFilter, PathRewrite, RouteAction, SchemeRedirectFilter, UrlRedirectFilter } from '@berth/api';
import { literalPattern } from '@berth/api/ingress';
import { BoundedExpression, requestStepsMax } from './bounded-expression.ts';
import { encodedPath, hexOf, literal, normalizedPath, normalizedPrefix, word } from './config-text.ts';
import { rewrittenPathRules } from './decoded-paths.ts';
import { type FilterContext, formatInto, isSet, setOrRefuse, when } from './filter-context.ts';
import { lookalikeRules } from './header-rules.ts';
import { withVariables } from './request-variables.ts';

function rewriteExpression(rewrite: Extract<PathRewrite, { type: 'regex' }>, steps: number): BoundedExpression {
  return new BoundedExpression(rewrite.pattern, 'start', steps, { ignoreCase: rewrite.ignoreCase, path: 'encoded' });
}

function pathRules(rewrite: PathRewrite | undefined, steps: number): string[] {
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
  const expression = rewriteExpression(rewrite, steps);
  return [
    expression.guard('path'),
    `http-request replace-path ${expression.matching} '${to}'`,
    'http-request normalize-uri path-merge-slashes',
  ];
}

export function redirectRules(redirect: Extract<RouteAction, { type: 'redirect' }>): string[] {
  const { scheme, host, port, status } = redirect;
  const schemePort = { http: 80, https: 443 };
  const fixedPort = port ?? (scheme === undefined ? undefined : schemePort[scheme]);
  const origin = `%[var(txn.scheme)]://${host ?? '%[var(txn.host)]'}`;
  const send = (authority: string) => `http-request redirect location ${authority}%[pathq] code ${status}`;
  return [
    ...pathRules(redirect.path, requestStepsMax / 16),
    ...(redirect.path?.type === 'regex' ? rewrittenPathRules : []),
    `http-request set-var(txn.scheme) ${scheme === undefined ? 'req.fhdr(x-forwarded-proto)' : `str(${scheme})`}`,
    `http-request set-var(txn.port) ${fixedPort === undefined ? 'req.fhdr(x-forwarded-port)' : `str(${fixedPort})`}`,
    `${send(origin)} if { var(txn.scheme),concat(:,txn.port) -m str http:80 https:443 }`,
    send(`${origin}:%[var(txn.port)]`),
  ];
}

export function pathFilterRules(filter: PathFilter, { id, steps }: FilterContext): string[] {
  const result = `${id}_path`;
  const setPath = [`http-request set-path /%[var(txn.${result}),ltrim(/)] if ${isSet(result)}`];
  if (filter.type === 'stripPrefix') {
    const { prefixes = [], patterns = [] } = filter;
    const pattern = [...prefixes.map((text) => literalPattern(normalizedPath(text))), ...patterns]
      .map((each) => `(?:${each})`)
      .join('|');
    const expression = new BoundedExpression(`(${pattern})`, 'start', steps, { path: 'encoded' });
    return [
      // Plain prefixes take fewer steps than they have characters.
      ...(patterns.length === 0 && pattern.length < steps ? [] : [expression.guard('path')]),
      ...setOrRefuse(result, expression.substitution('path', 'match', '/'), expression.matches('path')),
      `http-request set-var(txn.prefix) ${expression.substitution('path', 'text', '$1')} if ${isSet(result)}`,
      `http-request add-header x-forwarded-prefix %[var(txn.prefix)] if ${isSet(result)}`,
      ...setPath,
    ];
  }
  const remember = (...conditions: string[]) =>
    filter.originalHeader === undefined
      ? []
      : [
          `http-request set-header ${word(filter.originalHeader)} %[path]${when(...conditions)}`,
          ...lookalikeRules([filter.originalHeader]),
        ];
  if (filter.type === 'replaceInPath')
    return [
      ...replacementRules(
        result,
        'path',
        new BoundedExpression(filter.pattern, 'part', steps, { path: 'encoded' }),
        encodedPath(filter.value),
      ),
      ...remember(isSet(result)),
      ...setPath,
    ];
  const { path } = filter;
  const conditions = path.type === 'regex' ? [rewriteExpression(path, steps).matches('path')] : [];
  return [...remember(...conditions), ...pathRules(path, steps)];
}

/** If the sample has a match, sets the variable to the sample with all matches replaced. */
function replacementRules(variable: string, sample: string, expression: BoundedExpression, value: string): string[] {
  const replaced = expression.substitution(sample, 'matches', value);
  return [
    ...expression.globalGuards(sample),
    // The guards have shown that the search ends, so a reached limit must not skip the replacement.
    ...setOrRefuse(variable, replaced, `!{ ${sample} -m reg -- ${expression.differing} }`),
  ];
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

export function urlRedirectRules(filter: UrlRedirectFilter, { id, steps }: FilterContext): string[] {
  const { pattern, value } = filter;
  const expression = new BoundedExpression(pattern, 'part', steps);
  const [url, result] = ['var(txn.url)', `${id}_url`];
  const start = formatInto('url', '%[var(txn.scheme)]://%[req.fhdr(host)]%[pathq]');
  const send = (matches: string) =>
    redirects(filter, `%[var(txn.${result})]`, `${matches} !{ ${url},strcmp(txn.${result}) eq 0 }`);
  if (filter.hasVariables !== true)
    return [...start, ...replacementRules(result, url, expression, value), ...send(isSet(result))];
  // HAProxy reads backslashes in a replacement as escapes, so the client's text must not become part of one.
  const groups = [...new Set(value.match(/\$[1-9]/g))].map(
    (group) => `http-request set-var(txn.group${group[1]}) ${expression.substitution(url, 'text', group)}`,
  );
  const parts = value
    .split(/\$([1-9])/)
    .map((part, at) => (at % 2 === 1 ? `%[var(txn.group${part})]` : withVariables(part)));
  return [
    ...start,
    expression.guard(url),
    ...groups,
    ...formatInto(result, parts.join('')),
    ...send(expression.matches(url)),
  ];
}

/** Restores the client's spelling of the path, if the frontend has kept it and no filter has changed the path. */
export function keptPathRule(...conditions: readonly string[]): string {
  return `http-request set-path %[var(txn.raw)]${when(isSet('raw'), '{ path,strcmp(txn.path) eq 0 }', ...conditions)}`;
}
