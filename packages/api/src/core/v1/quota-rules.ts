import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { checkQualifiedName } from '../../text/name-format.ts';
import type { ResourceQuotaSpec, ScopedResourceSelectorRequirement } from './resource-quota.ts';
import { checkNonNegative, isExtended, isFractional } from './resource-validation.ts';

const computeResources = ['cpu', 'ephemeral-storage', 'memory'].flatMap((name) => [
  name,
  `limits.${name}`,
  `requests.${name}`,
]);

/** The quota resource names without a domain prefix, excluding huge pages. */
const standardNames: ReadonlySet<string> = new Set([
  ...computeResources,
  'configmaps',
  'persistentvolumeclaims',
  'pods',
  'replicationcontrollers',
  'requests.storage',
  'resourcequotas',
  'secrets',
  'services',
  'services.loadbalancers',
  'services.nodeports',
]);

interface ScopeRule {
  /** The standard resource names that the scope supports. */
  readonly names: readonly string[];
  /** Whether the scope matches on a class name. The other scopes are boolean. */
  readonly hasValues?: true;
  readonly opposite?: string;
}

const ofPods = ['pods', ...computeResources];
const scopeRules: ReadonlyMap<string, ScopeRule> = new Map<string, ScopeRule>([
  ['BestEffort', { names: ['pods'], opposite: 'NotBestEffort' }],
  ['CrossNamespacePodAffinity', { names: ofPods }],
  ['NotBestEffort', { names: ofPods }],
  ['NotTerminating', { names: ofPods }],
  ['PriorityClass', { names: ofPods, hasValues: true }],
  ['Terminating', { names: ofPods, opposite: 'NotTerminating' }],
  ['VolumeAttributesClass', { names: ['persistentvolumeclaims', 'requests.storage'], hasValues: true }],
]);

export function quotaNameError(name: string): string | undefined {
  if (name.includes('/')) return checkQualifiedName(name);
  const isKnown = standardNames.has(name) || /^(requests\.)?hugepages-/.test(name);
  return isKnown ? undefined : 'must be a standard resource for quota, or count/RESOURCE.GROUP';
}

export function checkQuotaAmounts(
  field: string,
  amounts: Readonly<Record<string, string>> = {},
  errors: FieldErrorList,
): void {
  checkNonNegative(amounts, (name) => `${field}[${name}]`, errors);
  for (const [name, amount] of Object.entries(amounts)) {
    errors.invalidIf(`${field}[${name}]`, name, quotaNameError(name));
    const isMeasured =
      computeResources.includes(name) ||
      name.startsWith('requests.') ||
      name.includes('hugepages-') ||
      name.includes('/');
    const isCount = !isMeasured || (isExtended(name) && !name.startsWith('requests.'));
    if (isCount && isFractional(amount)) errors.invalid(`${field}[${name}]`, amount, 'must be an integer');
  }
}

/** Rejects a quota that would not limit what it appears to limit. */
export function checkQuotaSpec(spec: ResourceQuotaSpec, errors: FieldErrorList): void {
  const { hard = {}, scopeSelector: { matchExpressions = [] } = {}, scopes = [] } = spec;
  const names = Object.keys(hard).filter((name) => standardNames.has(name));
  checkQuotaAmounts('hard', hard, errors);
  const checkScope = (field: string, scope: string, beside: ReadonlySet<string | undefined>, whole = field): void => {
    const rule = scopeRules.get(scope);
    const unfit = names.find((name) => rule?.names.includes(name) === false);
    if (rule === undefined) errors.unsupported(field, scope, [...scopeRules.keys()]);
    else if (unfit !== undefined) errors.invalid(whole, scope, `unsupported scope applied to resource ${unfit}`);
    else if (beside.has(rule.opposite)) errors.invalid(whole, scope, 'conflicting scopes');
  };
  const listed = new Set(scopes);
  for (const [index, scope] of scopes.entries()) checkScope(`scopes[${index}]`, scope, listed);
  const selected = new Set(matchExpressions.map(({ scopeName }) => scopeName));
  for (const [index, condition] of matchExpressions.entries())
    errors.within(`scopeSelector.matchExpressions[${index}]`, () => {
      checkScope('scopeName', condition.scopeName, selected, '');
      checkOperator(condition, errors);
    });
}

function checkOperator(
  { operator, scopeName, values = [] }: ScopedResourceSelectorRequirement,
  errors: FieldErrorList,
): void {
  const compares = operator === 'In' || operator === 'NotIn';
  const rule = scopeRules.get(scopeName);
  if (operator !== 'Exists' && rule !== undefined && rule.hasValues !== true)
    errors.invalid('operator', operator, `must be Exists for the scope ${scopeName}`);
  else if (compares && values.length === 0)
    errors.required('values', `at least one value is required for the operator ${operator}`);
  else if (operator.includes('Exist') && values.length > 0)
    errors.forbidden('values', `must be empty for the operator ${operator}`);
}
