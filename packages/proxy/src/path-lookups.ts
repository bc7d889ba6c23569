import type { PathMatch, ProxyRule } from '@berth/api';
import { literalPattern } from '@berth/api/ingress';
import { normalizedPath, normalizedPrefix } from './config-text.ts';
import { patternStart } from './counted-patterns.ts';

/** Whether a path still has its escapes. A decoded one has one character for each byte. */
export type PathForm = 'encoded' | 'decoded';

/** Positions among the rules of a host. The number of rules stands for none. */
interface FirstRules {
  /** The first rule that matches whatever else the request has. */
  certain: number;
  /** The first rule that may match. */
  conditional: number;
}

export interface PathLookup extends FirstRules {
  readonly type: 'exact' | 'prefix';
  readonly path: string;
}

export function isConditional({ path, method, headers = [], query = [] }: ProxyRule): boolean {
  return path.type === 'regex' || method !== undefined || headers.length + query.length > 0;
}

/** A prefix ends in a slash. A regular expression may match any path. */
export function lookupPath({ type, value }: PathMatch, form: PathForm): string {
  if (type === 'regex') return '/';
  const path = type === 'prefix' ? `${normalizedPrefix(value)}/` : normalizedPath(value);
  if (form === 'encoded') return path;
  return path
    .replaceAll(/%(..)/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))
    .replaceAll(/\/+/g, '/');
}

/** A result of `lookupPath` in hexadecimal. */
export function pathHex(path: string): string {
  return path.replaceAll(/./gs, (byte) => byte.charCodeAt(0).toString(16).padStart(2, '0')).toUpperCase();
}

/** See `patternStart`. */
export function pathStart(path: PathMatch): string {
  return patternStart(path.type === 'regex' ? path.value : literalPattern(lookupPath(path, 'encoded')));
}

/** The public rules that may take some paths from a protected rule after them, or from another such rule. */
export function exceptionsOf(rules: readonly ProxyRule[], isProtected: (rule: ProxyRule) => boolean): Set<ProxyRule> {
  const [exceptions, starts, shorter] = [new Set<ProxyRule>(), new Set<string>(), new Set<string>()];
  for (const rule of rules.slice(0, rules.findLastIndex(isProtected) + 1).reverse()) {
    const start = pathStart(rule.path);
    const prefixes = Array.from({ length: start.length + 1 }, (_, length) => start.slice(0, length));
    if (!isProtected(rule)) {
      if (!shorter.has(start) && !prefixes.some((prefix) => starts.has(prefix))) continue;
      exceptions.add(rule);
    }
    starts.add(start);
    for (const prefix of prefixes) shorter.add(prefix);
  }
  return exceptions;
}

/** The entries of one host in the maps of paths. */
export function pathLookups(rules: readonly ProxyRule[], form: PathForm): readonly PathLookup[] {
  const none: FirstRules = { certain: rules.length, conditional: rules.length };
  // In the order of these keys, a prefix directly precedes the paths that it covers.
  const lookups = new Map<string, PathLookup>([['/', { type: 'prefix', path: '/', ...none }]]);
  for (const [position, rule] of rules.entries()) {
    const path = lookupPath(rule.path, form);
    const type = rule.path.type === 'exact' ? 'exact' : 'prefix';
    const key = type === 'exact' ? `${path}/ ` : path;
    const lookup = lookups.get(key) ?? { type, path, ...none };
    const field = isConditional(rule) ? 'conditional' : 'certain';
    lookup[field] = Math.min(lookup[field], position);
    lookups.set(key, lookup);
  }
  const covering: PathLookup[] = [];
  for (const [key, lookup] of [...lookups].sort(([a], [b]) => (a < b ? -1 : 1))) {
    while (!key.startsWith(covering.at(-1)?.path ?? '')) covering.pop();
    const outer = covering.at(-1) ?? none;
    lookup.certain = Math.min(lookup.certain, outer.certain);
    lookup.conditional = Math.min(lookup.conditional, outer.conditional);
    if (lookup.type === 'prefix') covering.push(lookup);
  }
  return [...lookups.values()];
}
