import type { FaultList } from '../../errors/fault-list.ts';
import type { ResourceQuotaSpec, ScopedResourceSelectorRequirement } from './resource-quota.ts';

const computed = ['cpu', 'ephemeral-storage', 'memory'].flatMap((name) => [name, `limits.${name}`, `requests.${name}`]);

/** What a quota can limit under a name without a domain, huge pages apart. */
const standardNames: ReadonlySet<string> = new Set([
  ...computed,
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

interface ScopeFacts {
  /** Which of the standard names it goes with. */
  readonly names: readonly string[];
  /** Whether it asks for the name of a class; the others hold or do not. */
  readonly hasValues?: true;
  readonly opposite?: string;
}

const ofPods = ['pods', ...computed];
const scopeFacts: ReadonlyMap<string, ScopeFacts> = new Map<string, ScopeFacts>([
  ['BestEffort', { names: ['pods'], opposite: 'NotBestEffort' }],
  ['CrossNamespacePodAffinity', { names: ofPods }],
  ['NotBestEffort', { names: ofPods }],
  ['NotTerminating', { names: ofPods }],
  ['PriorityClass', { names: ofPods, hasValues: true }],
  ['Terminating', { names: ofPods, opposite: 'NotTerminating' }],
  ['VolumeAttributesClass', { names: ['persistentvolumeclaims', 'requests.storage'], hasValues: true }],
]);

/** Refuses a quota that would not limit what it seems to. */
export function checkQuotaSpec(spec: ResourceQuotaSpec, faults: FaultList): void {
  const { hard = {}, scopeSelector: { matchExpressions = [] } = {}, scopes = [] } = spec;
  const names = Object.keys(hard);
  for (const name of names)
    if (!standardNames.has(name) && !/\/|^(requests\.)?hugepages-/.test(name))
      faults.invalid(`hard[${name}]`, name, 'must be a standard resource for quota, or count/RESOURCE.GROUP');
  const checkScope = (field: string, scope: string, beside: readonly string[]): void => {
    const facts = scopeFacts.get(scope);
    const unfit = names.find((name) => standardNames.has(name) && facts?.names.includes(name) === false);
    if (facts === undefined) faults.unsupported(field, scope, [...scopeFacts.keys()]);
    else if (unfit !== undefined) faults.invalid(field, scope, `unsupported scope applied to resource ${unfit}`);
    else if (beside.some((other) => other === facts.opposite)) faults.invalid(field, scope, 'conflicting scopes');
  };
  for (const [index, scope] of scopes.entries()) checkScope(`scopes[${index}]`, scope, scopes);
  const selected = matchExpressions.map(({ scopeName }) => scopeName);
  for (const [index, condition] of matchExpressions.entries())
    faults.within(`scopeSelector.matchExpressions[${index}]`, () => {
      checkScope('scopeName', condition.scopeName, selected);
      checkOperator(condition, faults);
    });
}

function checkOperator(
  { operator, scopeName, values = [] }: ScopedResourceSelectorRequirement,
  faults: FaultList,
): void {
  const compares = operator === 'In' || operator === 'NotIn';
  if (operator !== 'Exists' && scopeFacts.get(scopeName)?.hasValues !== true)
    faults.invalid('operator', operator, `must be Exists for the scope ${scopeName}`);
  else if (compares && values.length === 0) faults.required('values', `at least one for the operator ${operator}`);
  else if (!compares && values.length > 0) faults.forbidden('values', `none for the operator ${operator}`);
}
