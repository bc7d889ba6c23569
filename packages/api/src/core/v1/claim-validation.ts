import type { FieldErrorList } from '../../errors/field-error-list.ts';
import type { ApiObject } from '../../kind/api-object.ts';
import { compareQuantities, parseQuantity } from '../../quantity/quantity.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import type { WarningList } from '../../schema/field-warnings.ts';
import type { Draft } from '../../schema/message.ts';
import { checkDnsSubdomain, checkQualifiedName } from '../../text/name-format.ts';
import { checkClaimSource, withBothSources } from './claim-source.ts';
import { oldClassAnnotation } from './class-choice.ts';
import type { PersistentVolumeClaim } from './persistent-volume-claim.ts';
import { checkNonNegative, isExtended } from './resource-validation.ts';
import type { PersistentVolumeClaimSpec } from './volume-claim.ts';

const knownAccessModes: readonly string[] = ['ReadOnlyMany', 'ReadWriteMany', 'ReadWriteOnce', 'ReadWriteOncePod'];

export function fillClaim(claim: Draft<PersistentVolumeClaim>): void {
  claim.spec = { volumeMode: 'Filesystem', ...claim.spec };
  claim.status = { phase: 'Pending', ...claim.status };
}

/** The rules that claims and volumes share. */
export function checkAccessAndClass(
  {
    accessModes: modes = [],
    storageClassName = '',
  }: Pick<PersistentVolumeClaimSpec, 'accessModes' | 'storageClassName'>,
  errors: FieldErrorList,
): void {
  if (modes.length === 0) errors.required('spec.accessModes', 'at least 1 access mode is required');
  for (const [index, mode] of modes.entries())
    if (!knownAccessModes.includes(mode)) errors.unsupported(`spec.accessModes[${index}]`, mode, knownAccessModes);
  if (modes.includes('ReadWriteOncePod') && new Set(modes).size > 1)
    errors.forbidden('spec.accessModes', 'may not use ReadWriteOncePod with other access modes');
  if (storageClassName !== '')
    errors.invalidIf('spec.storageClassName', storageClassName, checkDnsSubdomain(storageClassName));
}

export function checkStorageSize(field: string, size: string | undefined, errors: FieldErrorList): void {
  if (size === undefined) errors.required(field);
  else if (parseQuantity(size).nanos <= 0n) errors.invalid(field, size, 'must be greater than zero');
}

export function checkClaimSpec(spec: PersistentVolumeClaimSpec, errors: FieldErrorList): void {
  checkAccessAndClass(spec, errors);
  checkStorageSize('spec.resources[storage]', spec.resources?.requests?.['storage'], errors);
  checkClaimSource(spec, errors);
}

/**
 * The class and the volume name can be set once. The size and the attributes class can change while the claim is bound.
 */
export function checkClaimUpdate(
  { metadata, spec = {} }: PersistentVolumeClaim,
  old: PersistentVolumeClaim,
  errors: FieldErrorList,
): void {
  checkClaimSpec(spec, errors);
  const { spec: before = {}, status } = old;
  const fixed = ({ resources, ...rest }: PersistentVolumeClaimSpec): object => {
    if (status?.phase !== 'Bound' || spec.resources?.requests === undefined) return { ...rest, resources };
    const requests = { ...resources?.requests, storage: undefined };
    return { ...rest, resources: { ...resources, requests }, volumeAttributesClassName: undefined };
  };
  // The server sets these fields after creation.
  const { storageClassName = spec.storageClassName, volumeName = spec.volumeName } = before;
  if (!deepEqual(fixed(withBothSources(spec)), { ...fixed(withBothSources(before)), storageClassName, volumeName }))
    errors.forbidden(
      'spec',
      'spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims',
    );
  if (spec.volumeMode !== before.volumeMode) errors.invalid('spec.volumeMode', spec.volumeMode, 'field is immutable');
  const [named, namedBefore] = [metadata, old.metadata].map(({ annotations }) => annotations?.[oldClassAnnotation]);
  const isMovedToField = named === undefined && spec.storageClassName === namedBefore;
  if (named !== namedBefore && !isMovedToField)
    errors.invalid(`metadata.annotations.${oldClassAnnotation}`, named, 'field is immutable');
  // A size request that the driver could not meet can be lowered, but not below the current capacity.
  const size = parseQuantity(spec.resources?.requests?.['storage'] ?? '0');
  const compared = (other = '0'): number => compareQuantities(size, parseQuantity(other));
  if (compared(before.resources?.requests?.['storage']) < 0 && compared(status?.capacity?.['storage']) <= 0)
    errors.forbidden('spec.resources.requests.storage', 'field can not be less than status.capacity');
}

const resizeStates = [
  'ControllerResizeInProgress',
  'ControllerResizeInfeasible',
  'NodeResizePending',
  'NodeResizeInProgress',
  'NodeResizeInfeasible',
];

export function checkClaimStatus(
  { status = {} }: PersistentVolumeClaim,
  _old: PersistentVolumeClaim,
  errors: FieldErrorList,
): void {
  for (const field of ['capacity', 'allocatedResources'] as const)
    checkNonNegative(status[field], (name) => `status.${field}[${name}]`, errors);
  for (const field of ['allocatedResources', 'allocatedResourceStatuses'] as const)
    for (const name of Object.keys(status[field] ?? {}))
      if (name !== 'storage' && (!isExtended(name) || checkQualifiedName(name) !== undefined))
        errors.invalid(`status.${field}`, name, "must be 'storage', or a qualified name with a domain");
  for (const state of Object.values(status.allocatedResourceStatuses ?? {}))
    if (!resizeStates.includes(state)) errors.unsupported('status.allocatedResourceStatuses', state, resizeStates);
}

export function warnOfClassAnnotation({ metadata }: ApiObject, warnings: WarningList): void {
  if (metadata.annotations?.[oldClassAnnotation] !== undefined)
    warnings.add(
      `metadata.annotations[${oldClassAnnotation}]`,
      'deprecated since v1.8; use "storageClassName" attribute instead',
    );
}
