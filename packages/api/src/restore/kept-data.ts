import type { StatefulSet } from '../apps/v1/stateful-set.ts';
import { type ComparedObject, kindOf, specOf } from './restorable-object.ts';

interface Amendment {
  /** Replace those of the restored spec. */
  readonly fields: Readonly<Record<string, unknown>>;
  readonly note: string;
}

/** What must differ from the past state of an object, so that no controller deletes data because of its restore. */
export function dataKeepingAmendment(desired: ComparedObject, present: ComparedObject): Amendment | undefined {
  switch (kindOf(desired)) {
    case 'StatefulSet':
      return keptClaims(desired as unknown as StatefulSet, present as unknown as StatefulSet);
    case 'PersistentVolume':
      return keptPolicy('persistentVolumeReclaimPolicy', desired, present);
    case 'VolumeSnapshotContent':
      return keptPolicy('deletionPolicy', desired, present);
    case 'BackupSchedule':
      return keptBackups(desired, present);
    default:
      return undefined;
  }
}

function keptClaims(desired: StatefulSet, { spec, status }: StatefulSet): Amendment | undefined {
  const { ordinals, persistentVolumeClaimRetentionPolicy: policy, replicas = 1 } = desired.spec;
  const removesPods =
    replicas < Math.max(spec.replicas ?? 1, status?.replicas ?? 0) ||
    (ordinals?.start ?? 0) !== (spec.ordinals?.start ?? 0);
  if (policy?.whenScaled !== 'Delete' || !removesPods) return undefined;
  return {
    fields: { persistentVolumeClaimRetentionPolicy: { ...policy, whenScaled: 'Retain' } },
    note: 'it gets whenScaled: Retain, so that the claims of the removed replicas stay. You can set Delete again when their pods are gone',
  };
}

/** The restored object may name a claim or snapshot that is gone, which would delete its data at once. */
function keptPolicy(field: string, desired: ComparedObject, present: ComparedObject): Amendment | undefined {
  const userOf = (object: ComparedObject): unknown =>
    ((specOf(object)['claimRef'] ?? specOf(object)['volumeSnapshotRef']) as { readonly uid?: string } | undefined)?.uid;
  const isAsBefore = specOf(present)[field] === 'Delete' && userOf(desired) === userOf(present);
  if (specOf(desired)[field] !== 'Delete' || isAsBefore) return undefined;
  return { fields: { [field]: 'Retain' }, note: `it gets ${field}: Retain, so that its data stays` };
}

function keptBackups(desired: ComparedObject, present: ComparedObject): Amendment | undefined {
  const keepOf = (schedule: ComparedObject) => (specOf(schedule)['keep'] ?? {}) as Readonly<Record<string, number>>;
  const higher = Object.entries(keepOf(present)).filter(([period, count]) => count > (keepOf(desired)[period] ?? 0));
  if (higher.length === 0) return undefined;
  return {
    fields: { keep: { ...keepOf(desired), ...Object.fromEntries(higher) } },
    note: 'it keeps its longer retention, so that its backups stay',
  };
}
