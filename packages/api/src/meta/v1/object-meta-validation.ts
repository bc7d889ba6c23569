import type { FaultList } from '../../errors/fault-list.ts';
import { utf8Length } from '../../schema/field-validation.ts';
import { checkLabelValue, checkQualifiedName } from '../../text/name-format.ts';
import type { ObjectMeta, OwnerReference } from './object-meta.ts';

/** The maximum total size of the annotation keys and values of one object. */
const annotationsBytesMax = 256 * 1024;
const plainFinalizers: ReadonlySet<string> = new Set([
  'customresourcecleanup.apiextensions.k8s.io',
  'foregroundDeletion',
  'kubernetes',
  'orphan',
]);

/** Events cannot be owners: they expire, and their dependents would be deleted with them. */
const eventVersions: ReadonlySet<string> = new Set(['v1', 'events.k8s.io/v1', 'events.k8s.io/v1beta1']);

/** Validates labels, annotations, owners and finalizers. Each kind validates its own names. */
export function checkObjectMeta(meta: ObjectMeta, faults: FaultList): void {
  checkCustomMeta(meta, faults);
  checkFinalizerDomains(meta.finalizers, faults);
}

/** Finalizers of built-in kinds need a domain, except those of Kubernetes itself. */
export function checkFinalizerDomains(finalizers: readonly string[] = [], faults: FaultList): void {
  for (const [index, finalizer] of finalizers.entries())
    if (!finalizer.includes('/') && !plainFinalizers.has(finalizer))
      faults.invalid(
        `finalizers[${index}]`,
        finalizer,
        'name is neither a standard finalizer name nor is it fully qualified',
      );
}

/** The same for custom resources, whose finalizers may have any qualified name. */
export function checkCustomMeta(meta: ObjectMeta, faults: FaultList): void {
  checkLabels('labels', meta.labels, faults);
  checkAnnotations(meta.annotations, faults);
  checkOwners(meta.ownerReferences, faults);
  for (const [index, finalizer] of (meta.finalizers ?? []).entries()) {
    const fault = checkQualifiedName(finalizer);
    if (fault !== undefined) faults.invalid(`finalizers[${index}]`, finalizer, fault);
  }
  if (meta.finalizers?.includes('orphan') === true && meta.finalizers.includes('foregroundDeletion'))
    faults.invalid('finalizers', meta.finalizers, 'finalizer orphan and foregroundDeletion cannot be both set');
}

/** Validates a map of labels, whether in metadata or in a selector. */
export function checkLabels(field: string, labels: ObjectMeta['labels'], faults: FaultList): void {
  if (labels === undefined) return;
  for (const [key, value] of Object.entries(labels)) {
    const keyFault = checkQualifiedName(key);
    if (keyFault !== undefined) faults.invalid(field, key, keyFault);
    const valueFault = checkLabelValue(value);
    if (valueFault !== undefined) faults.invalid(field, value, valueFault);
  }
}

function checkAnnotations(annotations: ObjectMeta['annotations'], faults: FaultList): void {
  if (annotations === undefined) return;
  let bytes = 0;
  for (const [key, value] of Object.entries(annotations)) {
    const fault = checkQualifiedName(key.toLowerCase());
    if (fault !== undefined) faults.invalid('annotations', key, fault);
    bytes += utf8Length(key) + utf8Length(value);
  }
  if (bytes > annotationsBytesMax) faults.tooLong('annotations', annotationsBytesMax);
}

function checkOwners(owners: readonly OwnerReference[] | undefined, faults: FaultList): void {
  for (const [index, owner] of (owners ?? []).entries())
    if (owner.kind === 'Event' && eventVersions.has(owner.apiVersion))
      faults.invalid(`ownerReferences[${index}]`, owner.kind, `${owner.kind} is disallowed from being an owner`);
  const controllers = owners?.filter((owner) => owner.controller === true) ?? [];
  if (controllers.length <= 1) return;
  const names = controllers.map((owner) => owner.name).join(' and ');
  const rule = `Only one reference can have Controller set to true. Found "true" in references for ${names}`;
  faults.invalid('ownerReferences', owners, rule);
}
