import type { StatefulSet } from '../apps/v1/stateful-set.ts';
import { ApiFailure, type JsonClient } from '../json-client.ts';
import { type ComparedObject, kindOf, specOf } from './restorable-object.ts';

interface Amendment {
  /** Replace those of the restored spec. */
  readonly fields: Readonly<Record<string, unknown>>;
  readonly note: string;
}

/** What must differ from the past state of an object, so that no controller deletes data because of its restore. */
export async function dataKeepingAmendment(
  client: JsonClient,
  desired: ComparedObject,
  present: ComparedObject | undefined,
): Promise<Amendment | undefined> {
  switch (kindOf(desired)) {
    case 'StatefulSet':
      return await keptClaims(client, desired as unknown as StatefulSet, present as StatefulSet | undefined);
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

async function keptClaims(
  client: JsonClient,
  desired: StatefulSet,
  present: StatefulSet | undefined,
): Promise<Amendment | undefined> {
  const { ordinals, persistentVolumeClaimRetentionPolicy: policy, replicas = 1 } = desired.spec;
  if (policy?.whenScaled !== 'Delete') return undefined;
  const start = ordinals?.start ?? 0;
  const removesPods = present
    ? replicas < Math.max(present.spec.replicas ?? 1, present.status?.replicas ?? 0) ||
      start !== (present.spec.ordinals?.start ?? 0)
    : await mayAdoptPod(client, desired, (ordinal) => ordinal < start || ordinal >= start + replicas);
  if (!removesPods) return undefined;
  return {
    fields: { persistentVolumeClaimRetentionPolicy: { ...policy, whenScaled: 'Retain' } },
    note: 'it gets whenScaled: Retain, so that the claims of the removed replicas stay. You can set Delete again when their pods are gone',
  };
}

/** A deletion with `--cascade=orphan` leaves the pods. True if the user may not list them. */
async function mayAdoptPod(
  client: JsonClient,
  { metadata: { name, namespace } }: StatefulSet,
  isSurplus: (ordinal: number) => boolean,
): Promise<boolean> {
  try {
    const path = `/api/v1/namespaces/${namespace}/pods`;
    const { items } = await client.json<{ readonly items: readonly ComparedObject[] }>({ path });
    return items.some(({ metadata }) => {
      const [, set, ordinal] = /^(.*)-(\d+)$/.exec(metadata.name) ?? [];
      return set === name && isSurplus(Number(ordinal));
    });
  } catch (error) {
    if (error instanceof ApiFailure && error.code === 403) return true;
    throw error;
  }
}

/** The restored object may name a claim or snapshot that is gone, which would delete its data at once. */
function keptPolicy(
  field: string,
  desired: ComparedObject,
  present: ComparedObject | undefined,
): Amendment | undefined {
  const userOf = (object: ComparedObject): unknown =>
    ((specOf(object)['claimRef'] ?? specOf(object)['volumeSnapshotRef']) as { readonly uid?: string } | undefined)?.uid;
  const isAsBefore = present && specOf(present)[field] === 'Delete' && userOf(desired) === userOf(present);
  if (specOf(desired)[field] !== 'Delete' || isAsBefore) return undefined;
  return { fields: { [field]: 'Retain' }, note: `it gets ${field}: Retain, so that its data stays` };
}

function keptBackups(desired: ComparedObject, present: ComparedObject | undefined): Amendment | undefined {
  const keepOf = (schedule: ComparedObject) => (specOf(schedule)['keep'] ?? {}) as Readonly<Record<string, number>>;
  // The last retention of a deleted schedule is not known.
  if (present === undefined)
    return {
      fields: {},
      note: `its next run removes its backups beyond the retention ${JSON.stringify(keepOf(desired))}. To keep more, change it before then`,
    };
  const higher = Object.entries(keepOf(present)).filter(([period, count]) => count > (keepOf(desired)[period] ?? 0));
  if (higher.length === 0) return undefined;
  return {
    fields: { keep: { ...keepOf(desired), ...Object.fromEntries(higher) } },
    note: 'it keeps its longer retention, so that its backups stay',
  };
}
