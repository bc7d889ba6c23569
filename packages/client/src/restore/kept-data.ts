import type { JsonClient, StatefulSet } from '@berth/api';
import { type ComparedObject, kindOf, specOf } from '@berth/api/backup';
import { ApiFailure } from '@berth/api/basics';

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
      return await keptBackups(client, desired, present);
    case 'BackupTarget':
      return keptLimit(desired, present);
    case 'HorizontalPodAutoscaler':
      return scalingWarning(desired);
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

async function keptBackups(
  client: JsonClient,
  desired: ComparedObject,
  present: ComparedObject | undefined,
): Promise<Amendment | undefined> {
  const keepOf = (schedule: ComparedObject) => (specOf(schedule)['keep'] ?? {}) as Readonly<Record<string, number>>;
  // The last retention of a deleted schedule is not known. A repeated restore must not resume it either.
  const isSuspended = present ? specOf(present)['suspend'] === true : await mayHaveBackups(client, desired);
  const higher = Object.entries(keepOf(present ?? desired)).filter(
    ([period, count]) => count > (keepOf(desired)[period] ?? 0),
  );
  const keep = { ...keepOf(desired), ...Object.fromEntries(higher) };
  if (isSuspended && specOf(desired)['suspend'] !== true)
    return {
      fields: { keep, suspend: true },
      note: `it is suspended and makes NO backups, because a run would remove those beyond the retention ${JSON.stringify(keep)}. Check spec.keep, and then run: kubectl patch backupschedule ${desired.metadata.name} -n ${desired.metadata['namespace']} --type merge -p '{"spec":{"suspend":false}}'`,
    };
  return higher.length === 0
    ? undefined
    : { fields: { keep }, note: 'it keeps its longer retention, so that its backups stay' };
}

/** A schedule in a new namespace never removes the backups of an earlier one with that name. */
async function mayHaveBackups(client: JsonClient, { metadata }: ComparedObject): Promise<boolean> {
  return await client.json({ path: `/api/v1/namespaces/${metadata['namespace']}` }).then(
    () => true,
    (error: unknown) => !(error instanceof ApiFailure && error.code === 404),
  );
}

function keptLimit(desired: ComparedObject, present: ComparedObject = desired): Amendment | undefined {
  const { namespaceBackupsMax } = specOf(present);
  return Number(namespaceBackupsMax) > Number(specOf(desired)['namespaceBackupsMax'])
    ? { fields: { namespaceBackupsMax }, note: 'it keeps its higher namespaceBackupsMax, so that its backups stay' }
    : undefined;
}

function scalingWarning(desired: ComparedObject): Amendment | undefined {
  const { kind, name } = specOf(desired)['scaleTargetRef'] as { readonly kind: string; readonly name: string };
  const note = `it may scale statefulset/${name} down, which deletes claims if that has whenScaled: Delete`;
  return kind === 'StatefulSet' ? { fields: {}, note } : undefined;
}
