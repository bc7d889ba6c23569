import { ignoredFields, type Kind, type ManagedFieldsEntry, unknownManager, withOwnFields } from '@berth/api';
import type { StoredObject } from '../contract/stored-object.ts';
import { owns, unrecordedBinding, unrecordedPart } from '../migrations/unrecorded-fields.ts';

const createdKinds = new Set([
  'Pod',
  'PersistentVolumeClaim',
  'Endpoints',
  'EndpointSlice',
  'Event',
  'Backup',
  'Restore',
]);
const createdObjects = new Set(['ServiceAccount/default', 'ConfigMap/kube-root-ca.crt', 'Service/kubernetes']);

/** Whether Berth creates such objects. Any other object lacks managers only because a client has cleared them. */
function mayBeOwnObject({ kind, metadata, type }: StoredObject): boolean {
  const { name, namespace, ownerReferences } = metadata;
  if (namespace === undefined || /^(kube|berth)-/.test(namespace) || ownerReferences !== undefined) return true;
  return createdKinds.has(kind) || createdObjects.has(`${kind}/${name}`) || type === 'kubernetes.io/tls';
}

/**
 * The object with Berth's manager for the fields that Berth wrote without recording it, or the same instance if there
 * are none. `autoscaledReplicas` is the count that an autoscaler last set.
 */
export function withDerivedManagers(kind: Kind, object: StoredObject, autoscaledReplicas?: number): StoredObject {
  if (kind.isCustom === true) return object;
  const { creationTimestamp: time, managedFields: stored = [] } = object.metadata;
  let entries: readonly ManagedFieldsEntry[] = stored;
  const add = (part: Readonly<Record<string, unknown>>, subresource: string, which: 'all' | 'unowned'): void => {
    const ignored = ignoredFields(kind, subresource === 'status' ? 'status' : 'object');
    const writing = { type: kind.form.mergeType, apiVersion: kind.apiVersion, ignored, subresource, time };
    entries = withOwnFields(writing, entries, part, which);
  };
  const isUnknown = stored.length === 0 || stored.some(({ manager }) => manager === unknownManager);
  const isOwn = isUnknown && mayBeOwnObject(object);
  if (isOwn) entries = stored.filter(({ manager }) => manager !== unknownManager);
  else if (stored.length === 0) return object;
  const part = isOwn ? object : unrecordedPart(object);
  if (part !== undefined) add(part, '', 'unowned');
  if (part?.['status'] !== undefined && kind.hasStatus) add({ status: part['status'] }, 'status', 'unowned');
  const binding = unrecordedBinding(object);
  if (binding !== undefined) add(binding, '', 'all');
  const isScaled = autoscaledReplicas !== undefined && autoscaledReplicas === replicasOf(object);
  if (isScaled && stored.some((entry) => entry.operation === 'Apply' && owns(entry, 'spec', 'replicas')))
    add({ spec: { replicas: autoscaledReplicas } }, 'scale', 'all');
  return entries === stored ? object : { ...object, metadata: { ...object.metadata, managedFields: entries } };
}

export function replicasOf({ spec }: Readonly<Record<string, unknown>>): unknown {
  return (spec as { readonly replicas?: unknown } | undefined)?.replicas;
}
