// Servers of 0.2.0 record no manager for their own writes. These functions recognize such writes by their results.
import { type HorizontalPodAutoscaler, isOwnEntry, type Kind, type ManagedFieldsEntry, resources } from '@berth/api';
import type { Store } from '@berth/store';
import { decodeStored, type ObjectName, type StoredObject } from '../contract/stored-object.ts';
import { storageRange } from '../stored/resource-key.ts';

type Fields = Readonly<Record<string, unknown>>;
type Sections = Readonly<Record<string, Fields | undefined>>;

/** Fields without a default that controllers write. If one has no owner, a write was not recorded. */
const writtenFields = [
  ['spec', 'volumeName'],
  ['spec', 'claimRef'],
  ['spec', 'nodeName'],
  ['status', 'conditions'],
  ['status', 'observedGeneration'],
  ['status', 'lastScheduleTime'],
  ['status', 'used'],
] as const;

/**
 * The part of a client's object in which fields without an owner are Berth's. The rest of the spec is omitted, because
 * an owned default would keep an applier from removing its parent. Undefined if all writes were recorded.
 */
export function unrecordedPart(object: StoredObject): Fields | undefined {
  const { annotations, finalizers, managedFields = [], ownerReferences } = object.metadata;
  const isUnrecorded = writtenFields.some(
    ([section, name]) =>
      (object[section] as Fields | undefined)?.[name] !== undefined &&
      !managedFields.some((entry) => owns(entry, section, name)),
  );
  if (!isUnrecorded) return undefined;
  const { claimRef, nodeName, volumeName } = (object['spec'] ?? {}) as Fields;
  const metadata = defined({ annotations, finalizers, ownerReferences });
  return defined({ metadata, spec: defined({ claimRef, nodeName, volumeName }), status: object['status'] });
}

/** The binding of a claim, if it is Berth's work but a client has taken it over from `before-first-apply`. */
export function unrecordedBinding(object: StoredObject): Fields | undefined {
  const { annotations, finalizers = [], managedFields = [] } = object.metadata;
  if (object.kind !== 'PersistentVolumeClaim' || annotations?.['pv.kubernetes.io/bound-by-controller'] === undefined)
    return undefined;
  if (managedFields.some((entry) => isOwnEntry(entry) && owns(entry, 'spec', 'volumeName'))) return undefined;
  const { storageClassName, volumeMode, volumeName } = object['spec'] as Fields;
  const own = Object.entries(annotations).filter(([key]) => /^(pv|volume|volume\.beta)\.kubernetes\.io\//.test(key));
  const protection = finalizers.filter((name) => name.startsWith('kubernetes.io/'));
  return {
    metadata: { annotations: Object.fromEntries(own), ...(protection.length > 0 && { finalizers: protection }) },
    spec: defined({ storageClassName, volumeMode, volumeName }),
  };
}

/** The replica count that an autoscaler last gave a workload, if the applied object has no count. */
export async function autoscaledReplicas(
  store: Store,
  kind: Kind,
  { name, namespace }: ObjectName,
  applied: Fields,
): Promise<number | undefined> {
  const isWorkload = kind.group === 'apps' || kind.resource === resources.replicationControllers.resource;
  if (!isWorkload || typeof (applied as Sections)['spec']?.['replicas'] === 'number') return undefined;
  const range = storageRange(resources.horizontalPodAutoscalers, namespace);
  for (const kv of (await store.range({ ...range, consistency: { kind: 'local' } })).kvs) {
    const { spec, status } = decodeStored<HorizontalPodAutoscaler>(kv);
    const isTarget = spec.scaleTargetRef.kind === kind.kind && spec.scaleTargetRef.name === name;
    if (isTarget && status?.lastScaleTime !== undefined) return status.desiredReplicas;
  }
  return undefined;
}

export function owns({ fieldsV1 }: ManagedFieldsEntry, section: string, name: string): boolean {
  return (fieldsV1 as Sections | undefined)?.[`f:${section}`]?.[`f:${name}`] !== undefined;
}

/** Omits undefined values, and is undefined without any other. */
function defined(fields: Fields): Fields | undefined {
  const entries = Object.entries(fields).filter(([, value]) => value !== undefined);
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}
