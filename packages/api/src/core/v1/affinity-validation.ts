import type { FaultList } from '../../errors/fault-list.ts';
import { checkDnsLabel, checkDnsSubdomain, checkLabelValue, checkQualifiedName } from '../../text/name-format.ts';
import type { NodeSelector, NodeSelectorRequirement, NodeSelectorTerm } from './node-affinity.ts';
import type { PodAffinityTerm } from './pod-affinity.ts';
import type { TopologySpreadConstraint } from './topology-spread.ts';

export function checkNodeSelectorTerm(term: NodeSelectorTerm, faults: FaultList): void {
  term.matchExpressions?.forEach((requirement, index) => {
    faults.within(`matchExpressions[${index}]`, () => checkLabelRequirement(requirement, faults));
  });
  term.matchFields?.forEach((requirement, index) => {
    faults.within(`matchFields[${index}]`, () => checkFieldRequirement(requirement, faults));
  });
}

function checkLabelRequirement({ key, operator, values = [] }: NodeSelectorRequirement, faults: FaultList): void {
  switch (operator) {
    case 'In':
    case 'NotIn':
      if (values.length === 0) faults.required('values', "must be specified when `operator` is 'In' or 'NotIn'");
      break;
    case 'Exists':
    case 'DoesNotExist':
      if (values.length > 0) {
        faults.forbidden('values', "may not be specified when `operator` is 'Exists' or 'DoesNotExist'");
      }
      break;
    case 'Gt':
    case 'Lt':
      if (values.length !== 1) {
        faults.required('values', "must be specified single value when `operator` is 'Lt' or 'Gt'");
      }
      break;
    default:
      break;
  }
  checkKey('key', key, faults);
}

/** An invalid label value is an error in a required term. A preferred term with such a value just never matches. */
export function checkNodeSelector({ nodeSelectorTerms }: NodeSelector, faults: FaultList): void {
  for (const [term, { matchExpressions = [] }] of nodeSelectorTerms.entries())
    for (const [at, { operator, values = [] }] of matchExpressions.entries()) {
      if (operator === 'Gt' || operator === 'Lt') continue;
      for (const [index, value] of values.entries())
        faults.invalidIf(
          `nodeSelectorTerms[${term}].matchExpressions[${at}].values[${index}]`,
          value,
          checkLabelValue(value),
        );
    }
}

function checkFieldRequirement({ key, operator, values = [] }: NodeSelectorRequirement, faults: FaultList): void {
  if (operator !== 'In' && operator !== 'NotIn') faults.invalid('operator', operator, 'not a valid selector operator');
  else if (values.length !== 1) {
    faults.required('values', "must be only one value when `operator` is 'In' or 'NotIn' for node field selector");
  }
  if (key !== 'metadata.name') faults.invalid('key', key, 'not a valid field selector key');
  values.forEach((value, index) => {
    const fault = checkDnsSubdomain(value);
    if (fault !== undefined) faults.invalid(`values[${index}]`, value, fault);
  });
}

export function checkPodAffinityTerm(term: PodAffinityTerm, faults: FaultList): void {
  checkKey('topologyKey', term.topologyKey, faults);
  term.namespaces?.forEach((namespace, index) => {
    const fault = checkDnsLabel(namespace);
    if (fault !== undefined) faults.invalid(`namespaces[${index}]`, namespace, fault);
  });
  checkLabelKeys('matchLabelKeys', term.matchLabelKeys, term.labelSelector, faults);
  checkLabelKeys('mismatchLabelKeys', term.mismatchLabelKeys, term.labelSelector, faults);
  for (const [index, key] of (term.matchLabelKeys ?? []).entries()) {
    if (term.mismatchLabelKeys?.includes(key) === true)
      faults.invalid(`matchLabelKeys[${index}]`, key, 'exists in both matchLabelKeys and mismatchLabelKeys');
    // One requirement with the key is the one that the server has added.
    const { matchLabels = {}, matchExpressions = [] } = term.labelSelector ?? {};
    const added = matchExpressions.filter((requirement) => requirement.key === key).length;
    if (added > 0 && added + Number(Object.hasOwn(matchLabels, key)) > 1)
      faults.invalid(`[${index}]`, key, 'exists in both matchLabelKeys and labelSelector');
  }
}

export function checkTopologySpreadConstraint(constraint: TopologySpreadConstraint, faults: FaultList): void {
  const { maxSkew, minDomains, whenUnsatisfiable } = constraint;
  if (maxSkew !== undefined && maxSkew <= 0) faults.invalid('maxSkew', maxSkew, 'must be greater than zero');

  if (minDomains !== undefined) {
    if (minDomains <= 0) faults.invalid('minDomains', minDomains, 'must be greater than zero');
    if (whenUnsatisfiable !== 'DoNotSchedule') {
      const rule = `can only use minDomains if whenUnsatisfiable=DoNotSchedule, not ${whenUnsatisfiable}`;
      faults.invalid('minDomains', minDomains, rule);
    }
  }
  checkLabelKeys('matchLabelKeys', constraint.matchLabelKeys, constraint.labelSelector, faults);
  for (const [index, key] of (constraint.matchLabelKeys ?? []).entries())
    if (Object.hasOwn(constraint.labelSelector?.matchLabels ?? {}, key))
      faults.invalid(`matchLabelKeys[${index}]`, key, 'exists in both matchLabelKeys and labelSelector');
}

function checkLabelKeys(
  field: string,
  keys: readonly string[] | undefined,
  selector: object | undefined,
  faults: FaultList,
): void {
  if (keys === undefined || keys.length === 0) return;
  if (selector === undefined) faults.forbidden(field, 'must not be specified when labelSelector is not set');
  keys.forEach((key, index) => {
    faults.invalidIf(`${field}[${index}]`, key, checkQualifiedName(key));
  });
}

function checkKey(field: string, key: string | undefined, faults: FaultList): void {
  const fault = key === undefined || key === '' ? undefined : checkQualifiedName(key);
  if (fault !== undefined) faults.invalid(field, key, fault);
}
