import { coversPath, coversResource, matchesValue } from './access.ts';
import type { PolicyRule } from './v1/policy-rule.ts';

/**
 * Lists the permissions in `wanted` that `held` lacks. If it is empty, granting `wanted` is no privilege escalation.
 * Rules are compared literally: listing every verb does not cover `*`.
 */
export function missingRules(held: readonly PolicyRule[], wanted: readonly PolicyRule[]): readonly PolicyRule[] {
  return wanted.flatMap(singlePermissions).filter((permission) => !held.some((rule) => covers(rule, permission)));
}

/** Splits a rule into rules with one verb and one resource or path each. */
function singlePermissions(rule: PolicyRule): readonly PolicyRule[] {
  const { apiGroups = [], nonResourceURLs = [], resourceNames = [], resources = [], verbs } = rule;
  const names = resourceNames.length === 0 ? [undefined] : resourceNames;
  return verbs.flatMap((verb) => [
    ...apiGroups.flatMap((group) =>
      resources.flatMap((resource) =>
        names.map((name) => ({
          verbs: [verb],
          apiGroups: [group],
          resources: [resource],
          ...(name === undefined ? {} : { resourceNames: [name] }),
        })),
      ),
    ),
    ...nonResourceURLs.map((path) => ({ verbs: [verb], nonResourceURLs: [path] })),
  ]);
}

function covers(held: PolicyRule, permission: PolicyRule): boolean {
  const { apiGroups = [], nonResourceURLs = [], resourceNames = [], resources = [], verbs } = permission;
  const heldNames = held.resourceNames ?? [];
  return (
    verbs.every((verb) => matchesValue(held.verbs, verb)) &&
    apiGroups.every((group) => matchesValue(held.apiGroups, group)) &&
    resources.every((resource) => coversText(held.resources, resource)) &&
    nonResourceURLs.every((path) => held.nonResourceURLs?.some((allowed) => coversPath(allowed, path)) === true) &&
    (heldNames.length === 0 || (resourceNames.length > 0 && resourceNames.every((name) => heldNames.includes(name))))
  );
}

function coversText(held: readonly string[] = [], resource: string): boolean {
  const [plural = '', subresource] = resource.split('/', 2);
  return held.some((allowed) => allowed === resource || coversResource(allowed, plural, subresource));
}

/** Merges rules that differ only in their verbs, to keep error messages readable. */
export function compactRules(rules: readonly PolicyRule[]): readonly PolicyRule[] {
  const groups = Map.groupBy(rules, ({ verbs: _verbs, ...about }) => JSON.stringify(about));
  return [...groups.values()].flatMap((members) => {
    const [first] = members;
    return first === undefined ? [] : [{ ...first, verbs: [...new Set(members.flatMap(({ verbs }) => verbs))] }];
  });
}

const ruleWords = [
  ['APIGroups', 'apiGroups'],
  ['Resources', 'resources'],
  ['NonResourceURLs', 'nonResourceURLs'],
  ['ResourceNames', 'resourceNames'],
  ['Verbs', 'verbs'],
] as const;

/** Formats a rule as Kubernetes does: `{APIGroups:[""], Resources:["pods"], Verbs:["get" "list"]}`. */
export function ruleText(rule: PolicyRule): string {
  const parts = ruleWords.flatMap(([word, field]) => {
    const values = rule[field] ?? [];
    return values.length === 0 ? [] : [`${word}:[${values.map((value) => JSON.stringify(value)).join(' ')}]`];
  });
  return `{${parts.join(', ')}}`;
}
