import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { utf8Length } from '../../schema/field-validation.ts';
import { checkLabelValue, checkQualifiedName } from '../../text/name-format.ts';
import type { ObjectMeta, OwnerReference } from './object-meta.ts';

/** The maximum total size of the annotation keys and values of one object. */
export const annotationsBytesMax: number = 256 * 1024;
const plainFinalizers: ReadonlySet<string> = new Set([
  'customresourcecleanup.apiextensions.k8s.io',
  'foregroundDeletion',
  'kubernetes',
  'orphan',
]);

/** Events cannot be owners: they expire, and their dependents would be deleted with them. */
const eventVersions: ReadonlySet<string> = new Set(['v1', 'events.k8s.io/v1', 'events.k8s.io/v1beta1']);

/** Validates labels, annotations, owners and finalizers. Each kind validates its own names. */
export function checkObjectMeta(meta: ObjectMeta, errors: FieldErrorList): void {
  checkCustomMeta(meta, errors);
  checkFinalizerDomains(meta.finalizers, errors);
}

/** Finalizers of built-in kinds need a domain, except those of Kubernetes itself. */
export function checkFinalizerDomains(finalizers: readonly string[] = [], errors: FieldErrorList): void {
  for (const [index, finalizer] of finalizers.entries())
    if (!finalizer.includes('/') && !plainFinalizers.has(finalizer))
      errors.invalid(
        `finalizers[${index}]`,
        finalizer,
        'name is neither a standard finalizer name nor is it fully qualified',
      );
}

/** The same for custom resources, whose finalizers may have any qualified name. */
export function checkCustomMeta(meta: ObjectMeta, errors: FieldErrorList): void {
  checkLabels('labels', meta.labels, errors);
  checkAnnotations(meta.annotations, errors);
  checkOwners(meta.ownerReferences, errors);
  for (const [index, finalizer] of (meta.finalizers ?? []).entries()) {
    const error = checkQualifiedName(finalizer);
    if (error !== undefined) errors.invalid(`finalizers[${index}]`, finalizer, error);
  }
  if (meta.finalizers?.includes('orphan') === true && meta.finalizers.includes('foregroundDeletion'))
    errors.invalid('finalizers', meta.finalizers, 'finalizer orphan and foregroundDeletion cannot be both set');
}

/** Validates a map of labels, whether in metadata or in a selector. */
export function checkLabels(field: string, labels: ObjectMeta['labels'], errors: FieldErrorList): void {
  if (labels === undefined) return;
  for (const [key, value] of Object.entries(labels)) {
    const keyError = checkQualifiedName(key);
    if (keyError !== undefined) errors.invalid(field, key, keyError);
    const valueError = checkLabelValue(value);
    if (valueError !== undefined) errors.invalid(field, value, valueError);
  }
}

function checkAnnotations(annotations: ObjectMeta['annotations'], errors: FieldErrorList): void {
  if (annotations === undefined) return;
  for (const key of Object.keys(annotations)) {
    const error = checkQualifiedName(key.toLowerCase());
    if (error !== undefined) errors.invalid('annotations', key, error);
  }
  if (!annotationsFit(annotations)) errors.tooLong('annotations', annotationsBytesMax);
}

export function annotationsFit(annotations: object): boolean {
  let bytes = 0;
  for (const [key, value] of Object.entries(annotations)) bytes += utf8Length(key) + utf8Length(String(value));
  return bytes <= annotationsBytesMax;
}

function checkOwners(owners: readonly OwnerReference[] | undefined, errors: FieldErrorList): void {
  for (const [index, owner] of (owners ?? []).entries())
    if (owner.kind === 'Event' && eventVersions.has(owner.apiVersion))
      errors.invalid(`ownerReferences[${index}]`, owner.kind, `${owner.kind} is disallowed from being an owner`);
  const controllers = owners?.filter((owner) => owner.controller === true) ?? [];
  if (controllers.length <= 1) return;
  const names = controllers.map((owner) => owner.name).join(' and ');
  const rule = `Only one reference can have Controller set to true. Found "true" in references for ${names}`;
  errors.invalid('ownerReferences', owners, rule);
}
