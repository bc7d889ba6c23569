import type { PathMatch, ProxyRule } from '@berth/api';
import { normalizedPath, normalizedPrefix } from './config-text.ts';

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
export function lookupPath({ type, value }: PathMatch): string {
  if (type === 'regex') return '/';
  return type === 'prefix' ? `${normalizedPrefix(value)}/` : normalizedPath(value);
}

/** The entries of one host in the maps of paths. */
export function pathLookups(rules: readonly ProxyRule[]): readonly PathLookup[] {
  const none: FirstRules = { certain: rules.length, conditional: rules.length };
  // In the order of these keys, a prefix directly precedes the paths that it covers.
  const lookups = new Map<string, PathLookup>([['/', { type: 'prefix', path: '/', ...none }]]);
  for (const [position, rule] of rules.entries()) {
    const path = lookupPath(rule.path);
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
