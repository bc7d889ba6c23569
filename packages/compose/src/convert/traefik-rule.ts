import { checkDnsSubdomain, isIpAddress, type PathMatch, type ValueMatch } from '@berth/api';
import { literalPattern, wholeTextPattern } from '@berth/api/ingress';

/** One way to satisfy a router's rule. All fields must hold. */
export interface Alternative {
  /** A name, or `*.example.com`. Absent for every host. */
  readonly host?: string;
  /** An expression for hosts that `host` cannot express. It comes with an obstacle. */
  readonly hostPattern?: string;
  /** A `prefix` is compared as text. */
  readonly path?: PathMatch;
  /** Exact paths and prefixes that must not match. */
  readonly excluded?: readonly PathMatch[];
  readonly method?: string;
  readonly headers?: readonly ValueMatch[];
  readonly query?: readonly ValueMatch[];
  /** Why a condition is left out, with a remedy. The other fields then match more requests than the rule. */
  readonly obstacle?: string;
}

type Alternatives = readonly Alternative[];

/** A rule that exceeds one of these is refused. The length also bounds the depth of the recursion. */
const [alternativesMax, ruleLengthMax] = [256, 4_096];
const quoted = /`[^`]*`|"(?:\\.|[^"\\])*"/g;
const token = new RegExp(`\\w+\\s*\\((?:${quoted.source}|[\\s,])*\\)|&&|\\|\\||\\S`, 'g');

class RuleError extends Error {}

/** Expands a rule of Traefik 2 or 3. The result always covers every request that the rule matches. */
export function parseRule(rule: string): Alternatives {
  try {
    if (rule.length > ruleLengthMax)
      throw new RuleError(`its rule has more than ${ruleLengthMax} characters; split the router`);
    return parseTokens([...(rule.match(token) ?? [])]);
  } catch (error) {
    if (!(error instanceof RuleError)) throw error;
    // A single host can be trusted only if no other alternative can follow.
    const host = /\|\||,/.test(rule) ? undefined : /^Host\(\W?([\w.-]+)\W?\)/.exec(rule)?.[1];
    return [{ ...(host !== undefined && hostNamed(host)), obstacle: error.message }];
  }
}

function parseTokens(tokens: string[]): Alternatives {
  const malformed = new RuleError('its rule is malformed; write it like Host(`example.com`) && PathPrefix(`/api`)');
  const take = (text: string): boolean => tokens[0] === text && tokens.shift() !== undefined;
  const term = (): Alternatives => {
    if (take('!')) return negated(term());
    if (take('(')) {
      const inner = either();
      if (take(')')) return inner;
      throw malformed;
    }
    const [, name, list = ''] = /^(\w+)\s*\((.*)\)$/s.exec(tokens.shift() ?? '') ?? [];
    const values = (list.match(quoted) ?? []).map((text) =>
      (text.startsWith('"') ? text.replaceAll(/\\(.)/g, '$1') : text).slice(1, -1),
    );
    if (name === undefined || values.length === 0) throw malformed;
    return matcher(name, values);
  };
  const both = (): Alternatives => {
    let all = term();
    while (take('&&')) {
      const right = term();
      if (all.length * right.length > alternativesMax)
        throw new RuleError(`its rule has more than ${alternativesMax} alternatives; split the router`);
      all = all.flatMap((one) => right.map((other) => combined(one, other)));
    }
    return all;
  };
  const either = (): Alternatives => {
    const all = [...both()];
    while (take('||')) all.push(...both());
    return all;
  };
  const alternatives = either();
  if (tokens.length > 0) throw malformed;
  return alternatives.map(withoutExclusions);
}

function combined(one: Alternative, other: Alternative): Alternative {
  const twice = (['host', 'path', 'method'] as const).find((field) => field in one && field in other);
  const lists = (['excluded', 'headers', 'query'] as const).filter((field) => field in one && field in other);
  return {
    ...one,
    ...other,
    ...Object.fromEntries(lists.map((field) => [field, [one[field], other[field]].flat()])),
    ...(twice && { obstacle: `its rule joins two conditions on the ${twice} with &&; keep one of them` }),
  };
}

const negationRemedy = 'give the excluded requests their own router with a higher priority';

function negated(inner: Alternatives): Alternatives {
  const excluded = inner.flatMap(({ path, ...rest }) =>
    path && path.type !== 'regex' && Object.keys(rest).length === 0 ? path : [],
  );
  if (excluded.length === inner.length) return [{ excluded }];
  return [{ obstacle: `its rule negates something other than Path or PathPrefix; ${negationRemedy}` }];
}

/** The proxy limits the nesting of groups, so a longer excluded path is refused. */
const excludedLengthMax = 64;

function withoutExclusions({ excluded, ...rest }: Alternative): Alternative {
  if (excluded === undefined) return rest;
  const { type, value } = rest.path ?? { type: 'prefix', value: '/' };
  const isUnfit = (each: PathMatch): boolean =>
    each.value.length > excludedLengthMax ||
    /[^!-~]/.test(each.value) ||
    (each.type === 'prefix' && value.startsWith(each.value));
  if (type !== 'prefix' || excluded.some(isUnfit))
    return { ...rest, obstacle: `its rule excludes paths in a way that is not supported; ${negationRemedy}` };
  return { ...rest, path: { type: 'regex', value: literalPattern(value) + remainderPattern(value, excluded) } };
}

/** Matches what may follow `start` in a path that is not excluded. RE2 has no negative lookahead. */
function remainderPattern(start: string, excluded: readonly PathMatch[]): string {
  const below = excluded.filter(({ value }) => value.startsWith(start));
  const next = [...new Set(below.flatMap(({ value }) => value[start.length] ?? []))];
  const branches = next
    .filter((character) => !below.some(({ type, value }) => type === 'prefix' && value === start + character))
    .map((character) => literalPattern(character) + remainderPattern(start + character, below));
  const other = next.length === 0 ? '.+' : `[^${next.join('').replaceAll(/\W/g, '\\$&')}].*`;
  return `(?:${[other, ...branches].join('|')})${below.some(({ value }) => value === start) ? '' : '?'}`;
}

function matcher(name: string, values: readonly string[]): Alternatives {
  const [key = '', value] = values;
  const exact = (field: string, text = ''): ValueMatch => ({ name: field, type: 'exact', value: text });
  const matching: ValueMatch = { name: key, type: 'regex', value: wholeTextPattern(value ?? '') };
  const kind = name.toLowerCase().replace(/^headers/, 'header');
  if (kind === 'host' || kind === 'hostheader') return values.map(hostNamed);
  if (kind === 'hostregexp') return values.map(hostMatching);
  if (kind === 'path' || kind === 'pathprefix')
    return values.map((path) => pathNamed(path, kind === 'path' ? 'exact' : 'prefix'));
  if (kind === 'pathregexp') return values.map((path) => ({ path: { type: 'regex', value: wholeTextPattern(path) } }));
  if (kind === 'method') return values.map((method) => ({ method: method.toUpperCase() }));
  if (kind === 'header' && values.length === 2) return [{ headers: [exact(key, value)] }];
  if (kind === 'headerregexp' && values.length === 2) return [{ headers: [matching] }];
  if (kind === 'queryregexp' && values.length <= 2) return [{ query: [matching] }];
  if (kind === 'query' && values.every((pair) => /^[^=]+=[^={]+$/.test(pair)))
    return [{ query: values.map((pair) => exact(...(pair.split('=') as [string, string]))) }];
  if (kind === 'query' && !key.includes('=') && values.length <= 2) return [{ query: [exact(key, value)] }];
  const remedy =
    kind === 'clientip'
      ? 'use an ipAllowList middleware'
      : 'use Host, Path, PathPrefix, PathRegexp, Method, Header or Query';
  return [{ obstacle: `its rule uses ${name} in a way that is not supported; ${remedy}` }];
}

function hostNamed(text: string): Alternative {
  const host = text.toLowerCase().replace(/\.$/, '');
  if (checkDnsSubdomain(host.replace(/^\*\./, '')) === undefined && !isIpAddress(host)) return { host };
  return {
    hostPattern: `^${literalPattern(host)}$`,
    obstacle: `its rule has the host ${JSON.stringify(text)}; use a DNS name such as shop.example.com`,
  };
}

/** `{name}` or `{name:expression}` of Traefik 2. */
const placeholder = /\{[a-zA-Z_][\w-]*(?::((?:[^{}]|\{[\d,]+\})+))?\}/;

function templatePattern(template: string, anything: string): string {
  const parts: readonly (string | undefined)[] = template.split(placeholder);
  return parts.map((part, at) => (at % 2 === 0 ? literalPattern(part ?? '') : `(?:${part ?? anything})`)).join('');
}

function hostMatching(text: string): Alternative {
  const hostPattern = placeholder.test(text) ? `^${templatePattern(text, '[^.]+')}$` : text;
  const plain = hostPattern
    .replaceAll(/^\^|\$$/g, '')
    .replace(/^\((?:\?:)?([^()]*)\)/, '$1')
    .replaceAll('\\.', '.');
  if (/^\.[+*]$/.test(plain)) return {};
  const name = plain.replace(/^(?:\.|\[\^\.\]|\[a-z(?:A-Z)?(?:0-9)?-?\])[+*](?=\.)/, '*');
  if (/^(?:\*|[\w-]+)(?:\.[\w-]+)+$/.test(name)) return hostNamed(name);
  return {
    hostPattern,
    obstacle: 'its rule has a HostRegexp that is no wildcard for one domain; list the names with Host',
  };
}

function pathNamed(value: string, type: 'exact' | 'prefix'): Alternative {
  if (!value.startsWith('/')) return { obstacle: `its rule has the path ${JSON.stringify(value)}; begin it with /` };
  if (placeholder.test(value))
    return { path: { type: 'regex', value: templatePattern(value, '[^/]+') + (type === 'prefix' ? '.*' : '') } };
  if (/\/\/|%2f|\/\.\.?\//i.test(value))
    return { obstacle: `its rule has the path ${JSON.stringify(value)}; write it without //, %2F and dot segments` };
  // An Ingress may not have such a path, but as a prefix it matches hidden files.
  if (/\/\.\.?$/.test(value))
    return { path: { type: 'regex', value: literalPattern(value) + (type === 'prefix' ? '.*' : '') } };
  return { path: { type, value } };
}
