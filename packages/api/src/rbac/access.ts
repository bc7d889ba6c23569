import type { PolicyRule } from './v1/policy-rule.ts';

/** The authorization attributes of a request. */
export interface Access {
  /** get, list, watch, create, update, patch, delete, deletecollection; for paths outside the API the method in lower case. */
  readonly verb: string;
  readonly path: string;
  /** Absent for paths outside the API, e.g. `/metrics`. */
  readonly resource?: AccessedResource;
}

export interface AccessedResource {
  /** Empty for the core group. */
  readonly group: string;
  readonly version: string;
  /** Plural without group. */
  readonly plural: string;
  readonly subresource?: string;
  readonly namespace?: string;
  readonly name?: string;
}

const everything = '*';

/** Whether one rule allows the request. The caller checks the namespace in which the rule applies. */
export function ruleAllows(rule: PolicyRule, { path, resource, verb }: Access): boolean {
  if (!matchesValue(rule.verbs, verb)) return false;
  if (resource === undefined) return (rule.nonResourceURLs ?? []).some((allowed) => coversPath(allowed, path));
  const { group, name = '', plural, subresource } = resource;
  return (
    matchesValue(rule.apiGroups, group) &&
    (rule.resources ?? []).some((allowed) => coversResource(allowed, plural, subresource)) &&
    ((rule.resourceNames?.length ?? 0) === 0 || rule.resourceNames?.includes(name) === true)
  );
}

export function matchesValue(words: readonly string[] | undefined, word: string): boolean {
  return words !== undefined && (words.includes(word) || words.includes(everything));
}

/**
 * `pods` matches only pods, `pods/log` their logs and `*` everything. A `*` before `/scale` matches that subresource of
 * any resource.
 */
export function coversResource(allowed: string, plural: string, subresource: string | undefined): boolean {
  if (allowed === everything) return true;
  if (subresource === undefined) return allowed === plural;
  return allowed === `${plural}/${subresource}` || allowed === `*/${subresource}`;
}

/** Matches an exact path, or a prefix if `allowed` ends in `*`. */
export function coversPath(allowed: string, path: string): boolean {
  return allowed === path || (allowed.endsWith(everything) && path.startsWith(allowed.replace(/\*+$/, '')));
}
