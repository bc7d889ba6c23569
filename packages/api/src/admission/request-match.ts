import type { MatchResources } from '../admissionregistration/v1/match-resources.ts';
import type { NamedRuleWithOperations } from '../admissionregistration/v1/rule.ts';
import type { LabelSelector } from '../meta/v1/label-selector.ts';
import { matchesLabels } from '../selector/label-requirement.ts';
import { labelSelectorTerms } from '../selector/label-selector-match.ts';
import type { AdmissionAttributes, GroupVersionResource } from './admission-attributes.ts';

type Labels = Readonly<Record<string, string>>;

/** This group is exempt from dynamic admission. Otherwise a webhook or policy could block its own deletion. */
const exemptGroup = 'admissionregistration.k8s.io';

/** Whether admission webhooks and policies apply to the resource. */
export function hasDynamicAdmission({ group }: Pick<GroupVersionResource, 'group'>): boolean {
  return group !== exemptGroup;
}

/** The match criteria of a webhook, policy or binding. */
export interface RequestFilter extends Pick<MatchResources, 'matchPolicy' | 'namespaceSelector' | 'objectSelector'> {
  readonly rules: readonly NamedRuleWithOperations[];
  readonly excluded?: readonly NamedRuleWithOperations[];
}

/**
 * Returns the resource version in which the filter matches the request, or undefined if it does not match. `versions`
 * are all versions of the resource, starting with the requested one. `namespaceLabels` is absent for cluster-scoped
 * objects.
 */
export function matchedVersion(
  filter: RequestFilter,
  attributes: AdmissionAttributes,
  versions: readonly GroupVersionResource[],
  namespaceLabels: Labels | undefined,
): GroupVersionResource | undefined {
  const candidates = filter.matchPolicy === 'Exact' ? [attributes.resource] : versions;
  const findMatch = (rules: readonly NamedRuleWithOperations[]): GroupVersionResource | undefined =>
    candidates.find((resource) => rules.some((rule) => ruleMatches(rule, { ...attributes, resource })));
  const found = findMatch(filter.rules);
  if (found === undefined || findMatch(filter.excluded ?? []) !== undefined) return undefined;
  if (namespaceLabels !== undefined && !selects(filter.namespaceSelector, namespaceLabels)) return undefined;
  return selectsObject(filter.objectSelector, attributes) ? found : undefined;
}

/** A cheap first check, which needs no object, of whether the rules can match a request. */
export function mayMatch(
  rules: readonly NamedRuleWithOperations[],
  { operation, subresource }: Pick<AdmissionAttributes, 'operation' | 'subresource'>,
  versions: readonly GroupVersionResource[],
): boolean {
  return rules.some((rule) =>
    versions.some((resource) => matchesValue(rule.operations, operation) && namesResource(rule, resource, subresource)),
  );
}

function ruleMatches(rule: NamedRuleWithOperations, attributes: AdmissionAttributes): boolean {
  const { namespace, operation, resource, subresource } = attributes;
  const isOfNamespace = namespace !== undefined && resource.resource !== 'namespaces';
  const { resourceNames = [], scope = '*' } = rule;
  return (
    matchesValue(rule.operations, operation) &&
    namesResource(rule, resource, subresource) &&
    (scope === '*' || (scope === 'Namespaced') === isOfNamespace) &&
    (resourceNames.length === 0 || resourceNames.includes(attributes.name))
  );
}

function namesResource(rule: NamedRuleWithOperations, resource: GroupVersionResource, subresource: string): boolean {
  return (
    matchesValue(rule.apiGroups, resource.group) &&
    matchesValue(rule.apiVersions, resource.version) &&
    (rule.resources ?? []).some((text) => {
      const [name, part = ''] = text.split('/');
      return (name === '*' || name === resource.resource) && (part === '*' || part === subresource);
    })
  );
}

function matchesValue(words: readonly string[] | undefined, word: string): boolean {
  return words !== undefined && (words.includes('*') || words.includes(word));
}

/** An absent selector selects everything here. */
function selects(selector: LabelSelector | undefined, labels: Labels): boolean {
  return selector === undefined || matchesLabels(labelSelectorTerms(selector), labels);
}

/** Matches the new or the old object, so that removing a label does not bypass admission. */
function selectsObject(selector: LabelSelector | undefined, { object, oldObject }: AdmissionAttributes): boolean {
  if (Object.keys(selector ?? {}).length === 0) return true;
  return [object, oldObject].some((one) => {
    const metadata = one?.['metadata'] as { readonly labels?: Labels } | undefined;
    return metadata !== undefined && selects(selector, metadata.labels ?? {});
  });
}
