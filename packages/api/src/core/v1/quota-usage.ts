import type { ApiObject } from '../../kind/api-object.ts';
import type { Kind } from '../../kind/kind.ts';
import { parseQuantity, type Quantity } from '../../quantity/quantity.ts';
import { namedStorageClass } from './class-choice.ts';
import type { PersistentVolumeClaim } from './persistent-volume-claim.ts';
import type { Pod } from './pod.ts';
import { type Amounts, podAmounts } from './pod-amounts.ts';
import { isFinalPhase } from './pod-phase.ts';
import { qosClass } from './pod-qos.ts';
import { countedSpec } from './pod-sizes.ts';
import type { ResourceQuotaSpec, ScopedResourceSelectorRequirement } from './resource-quota.ts';
import type { Service } from './service.ts';

const none: Quantity = { nanos: 0n, style: 'decimal' };
const one = times(1);

/** Resources whose object count has a short quota name besides `count/...`. */
const countedByName: ReadonlySet<string> = new Set([
  'configmaps',
  'persistentvolumeclaims',
  'replicationcontrollers',
  'resourcequotas',
  'secrets',
  'services',
]);

/** Pod resources that quotas also accept without the prefix `requests.`. */
const plainRequests: ReadonlySet<string> = new Set(['cpu', 'ephemeral-storage', 'memory']);

/** Returns the quota usage of an object, by quota resource name. */
export function quotaUsage(kind: Kind, object: ApiObject): Amounts {
  const usage = new Map([[`count/${kind.resource}`, one]]);
  if (countedByName.has(kind.resource)) usage.set(kind.resource, one);
  if (kind.resource === 'pods') addPod(usage, object as Pod);
  if (kind.resource === 'services') addService(usage, object as Service);
  if (kind.resource === 'persistentvolumeclaims') addClaim(usage, object as PersistentVolumeClaim);
  return usage;
}

/**
 * A terminated pod counts only toward `count/pods`. So does a pod on a lost node, to leave quota for its replacement.
 */
function addPod(usage: Map<string, Quantity>, pod: Pod): void {
  const { status } = pod;
  if (isFinalPhase(status?.phase) || status?.reason === 'NodeLost') return;
  usage.set('pods', one);
  const spec = countedSpec(pod);
  for (const [name, amount] of podAmounts(spec, 'requests')) {
    usage.set(`requests.${name}`, amount);
    if (plainRequests.has(name) || name.startsWith('hugepages-')) usage.set(name, amount);
  }
  for (const [name, amount] of podAmounts(spec, 'limits')) usage.set(`limits.${name}`, amount);
}

function addService(usage: Map<string, Quantity>, { spec }: Service): void {
  const ports = spec?.ports ?? [];
  const isBalanced = spec?.type === 'LoadBalancer';
  const fixed = ports.filter(({ nodePort }) => nodePort !== undefined && nodePort !== 0).length;
  const isOpen = spec?.type === 'NodePort' || (isBalanced && spec.allocateLoadBalancerNodePorts !== false);
  usage.set('services.loadbalancers', isBalanced ? one : none);
  usage.set('services.nodeports', times(isOpen ? ports.length : isBalanced ? fixed : 0));
}

function addClaim(usage: Map<string, Quantity>, claim: PersistentVolumeClaim): void {
  const storage = parseQuantity(claim.spec?.resources?.requests?.['storage'] ?? '0');
  usage.set('requests.storage', storage);
  const className = namedStorageClass(claim) ?? '';
  if (className === '') return;
  const prefix = `${className}.storageclass.storage.k8s.io/`;
  usage.set(`${prefix}requests.storage`, storage);
  usage.set(`${prefix}persistentvolumeclaims`, one);
}

/** Whether objects of a kind can count toward this quota resource name. */
export function isMeasuredIn({ resource }: Kind, name: string): boolean {
  if (name.startsWith('count/')) return name === `count/${resource}`;
  const isOfClaims = name === 'requests.storage' || name.includes('.storageclass.storage.k8s.io/');
  if (resource === 'persistentvolumeclaims') return isOfClaims || name === resource;
  if (resource === 'services') return name === resource || name.startsWith('services.');
  if (resource !== 'pods') return countedByName.has(resource) && name === resource;
  return !isOfClaims && (/^(requests|limits)\.|^hugepages-/.test(name) || name === 'pods' || plainRequests.has(name));
}

/** Whether an object matches the scopes of a quota. A scoped quota applies only to pods or claims. */
export function isInScope({ scopeSelector, scopes = [] }: ResourceQuotaSpec, kind: Kind, object: ApiObject): boolean {
  const conditions = [
    ...scopes.map((scopeName) => ({ scopeName, operator: 'Exists' })),
    ...(scopeSelector?.matchExpressions ?? []),
  ];
  if (conditions.length === 0) return true;
  if (kind.resource === 'persistentvolumeclaims')
    return conditions.every((condition) => claimMeets(object as PersistentVolumeClaim, condition));
  return kind.resource === 'pods' && conditions.every((condition) => meets(object as Pod, condition));
}

/** While its attributes class is changing, a claim counts toward both the old and the new class. */
function claimMeets({ spec, status }: PersistentVolumeClaim, condition: ScopedResourceSelectorRequirement): boolean {
  if (condition.scopeName !== 'VolumeAttributesClass') return false;
  const classes = [
    spec?.volumeAttributesClassName,
    status?.currentVolumeAttributesClassName,
    status?.modifyVolumeStatus?.targetVolumeAttributesClassName,
  ].filter((name) => name !== undefined && name !== '');
  return classes.length === 0 ? isSelected('', condition) : classes.some((name) => isSelected(name, condition));
}

function isSelected(
  className: string | undefined,
  { operator, values = [] }: ScopedResourceSelectorRequirement,
): boolean {
  const name = className ?? '';
  if (operator === 'Exists') return name !== '';
  if (operator === 'DoesNotExist') return name === '';
  return values.includes(name) === (operator === 'In');
}

function meets({ spec }: Pod, condition: ScopedResourceSelectorRequirement): boolean {
  switch (condition.scopeName) {
    case 'Terminating':
      return spec.activeDeadlineSeconds !== undefined;
    case 'NotTerminating':
      return spec.activeDeadlineSeconds === undefined;
    case 'BestEffort':
      return qosClass(spec) === 'BestEffort';
    case 'NotBestEffort':
      return qosClass(spec) !== 'BestEffort';
    case 'CrossNamespacePodAffinity':
      return namesOtherNamespaces(spec);
    case 'PriorityClass':
      return isSelected(spec.priorityClassName, condition);
    default:
      return false;
  }
}

function namesOtherNamespaces({ affinity }: Pod['spec']): boolean {
  return [affinity?.podAffinity, affinity?.podAntiAffinity]
    .flatMap((rules) => [
      ...(rules?.requiredDuringSchedulingIgnoredDuringExecution ?? []),
      ...(rules?.preferredDuringSchedulingIgnoredDuringExecution ?? []).map(({ podAffinityTerm }) => podAffinityTerm),
    ])
    .some(({ namespaces = [], namespaceSelector }) => namespaces.length > 0 || namespaceSelector !== undefined);
}

function times(count: number): Quantity {
  return { nanos: BigInt(count) * 1_000_000_000n, style: 'decimal' };
}
