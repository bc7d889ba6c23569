import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { checkDnsLabel, checkDnsSubdomain, checkLabelValue, checkQualifiedName } from '../../text/name-format.ts';
import type { NodeSelector, NodeSelectorRequirement, NodeSelectorTerm } from './node-affinity.ts';
import type { PodAffinityTerm } from './pod-affinity.ts';
import type { TopologySpreadConstraint } from './topology-spread.ts';

export function checkNodeSelectorTerm(term: NodeSelectorTerm, errors: FieldErrorList): void {
  term.matchExpressions?.forEach((requirement, index) => {
    errors.within(`matchExpressions[${index}]`, () => checkLabelRequirement(requirement, errors));
  });
  term.matchFields?.forEach((requirement, index) => {
    errors.within(`matchFields[${index}]`, () => checkFieldRequirement(requirement, errors));
  });
}

function checkLabelRequirement({ key, operator, values = [] }: NodeSelectorRequirement, errors: FieldErrorList): void {
  switch (operator) {
    case 'In':
    case 'NotIn':
      if (values.length === 0) errors.required('values', "must be specified when `operator` is 'In' or 'NotIn'");
      break;
    case 'Exists':
    case 'DoesNotExist':
      if (values.length > 0) {
        errors.forbidden('values', "may not be specified when `operator` is 'Exists' or 'DoesNotExist'");
      }
      break;
    case 'Gt':
    case 'Lt':
      if (values.length !== 1) {
        errors.required('values', "must be specified single value when `operator` is 'Lt' or 'Gt'");
      }
      break;
    default:
      break;
  }
  checkKey('key', key, errors);
}

/** An invalid label value is an error in a required term. A preferred term with such a value just never matches. */
export function checkNodeSelector({ nodeSelectorTerms }: NodeSelector, errors: FieldErrorList): void {
  for (const [term, { matchExpressions = [] }] of nodeSelectorTerms.entries())
    for (const [at, { operator, values = [] }] of matchExpressions.entries()) {
      if (operator === 'Gt' || operator === 'Lt') continue;
      for (const [index, value] of values.entries())
        errors.invalidIf(
          `nodeSelectorTerms[${term}].matchExpressions[${at}].values[${index}]`,
          value,
          checkLabelValue(value),
        );
    }
}

function checkFieldRequirement({ key, operator, values = [] }: NodeSelectorRequirement, errors: FieldErrorList): void {
  if (operator !== 'In' && operator !== 'NotIn') errors.invalid('operator', operator, 'not a valid selector operator');
  else if (values.length !== 1) {
    errors.required('values', "must be only one value when `operator` is 'In' or 'NotIn' for node field selector");
  }
  if (key !== 'metadata.name') errors.invalid('key', key, 'not a valid field selector key');
  values.forEach((value, index) => {
    const error = checkDnsSubdomain(value);
    if (error !== undefined) errors.invalid(`values[${index}]`, value, error);
  });
}

export function checkPodAffinityTerm(term: PodAffinityTerm, errors: FieldErrorList): void {
  checkKey('topologyKey', term.topologyKey, errors);
  term.namespaces?.forEach((namespace, index) => {
    const error = checkDnsLabel(namespace);
    if (error !== undefined) errors.invalid(`namespaces[${index}]`, namespace, error);
  });
  checkLabelKeys('matchLabelKeys', term.matchLabelKeys, term.labelSelector, errors);
  checkLabelKeys('mismatchLabelKeys', term.mismatchLabelKeys, term.labelSelector, errors);
  for (const [index, key] of (term.matchLabelKeys ?? []).entries()) {
    if (term.mismatchLabelKeys?.includes(key) === true)
      errors.invalid(`matchLabelKeys[${index}]`, key, 'exists in both matchLabelKeys and mismatchLabelKeys');
    // One requirement with the key is the one that the server has added.
    const { matchLabels = {}, matchExpressions = [] } = term.labelSelector ?? {};
    const added = matchExpressions.filter((requirement) => requirement.key === key).length;
    if (added > 0 && added + Number(Object.hasOwn(matchLabels, key)) > 1)
      errors.invalid(`[${index}]`, key, 'exists in both matchLabelKeys and labelSelector');
  }
}

export function checkTopologySpreadConstraint(constraint: TopologySpreadConstraint, errors: FieldErrorList): void {
  const { maxSkew, minDomains, whenUnsatisfiable } = constraint;
  if (maxSkew !== undefined && maxSkew <= 0) errors.invalid('maxSkew', maxSkew, 'must be greater than zero');

  if (minDomains !== undefined) {
    if (minDomains <= 0) errors.invalid('minDomains', minDomains, 'must be greater than zero');
    if (whenUnsatisfiable !== 'DoNotSchedule') {
      const rule = `can only use minDomains if whenUnsatisfiable=DoNotSchedule, not ${whenUnsatisfiable}`;
      errors.invalid('minDomains', minDomains, rule);
    }
  }
  checkLabelKeys('matchLabelKeys', constraint.matchLabelKeys, constraint.labelSelector, errors);
  for (const [index, key] of (constraint.matchLabelKeys ?? []).entries())
    if (Object.hasOwn(constraint.labelSelector?.matchLabels ?? {}, key))
      errors.invalid(`matchLabelKeys[${index}]`, key, 'exists in both matchLabelKeys and labelSelector');
}

function checkLabelKeys(
  field: string,
  keys: readonly string[] | undefined,
  selector: object | undefined,
  errors: FieldErrorList,
): void {
  if (keys === undefined || keys.length === 0) return;
  if (selector === undefined) errors.forbidden(field, 'must not be specified when labelSelector is not set');
  keys.forEach((key, index) => {
    errors.invalidIf(`${field}[${index}]`, key, checkQualifiedName(key));
  });
}

function checkKey(field: string, key: string | undefined, errors: FieldErrorList): void {
  const error = key === undefined || key === '' ? undefined : checkQualifiedName(key);
  if (error !== undefined) errors.invalid(field, key, error);
}
