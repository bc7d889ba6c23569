import { formatTime, type PersistentVolume, type PersistentVolumeClaim, type Stored } from '@berth/api';

/** On both sides of a binding that the controller chose, as opposed to a pre-binding. */
const boundByController = 'pv.kubernetes.io/bound-by-controller';
/** On a claim that has, or once had, its volume. */
const bindCompleted = 'pv.kubernetes.io/bind-completed';

/** The condition that explains why a claim has no volume yet. */
export const boundCondition = 'Bound';

/** The volume with its `claimRef` set to the claim. */
export function withClaim<T extends PersistentVolume>(
  volume: T,
  { metadata: { name, namespace, uid } }: Stored<PersistentVolumeClaim>,
): T {
  const { claimRef } = volume.spec ?? {};
  if (claimRef?.uid === uid) return volume;
  const reference = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', name, namespace: namespace ?? '', uid };
  const bound: T = { ...volume, spec: { ...volume.spec, claimRef: reference } };
  return claimRef === undefined ? annotated(bound, { [boundByController]: 'yes' }) : bound;
}

/** The claim with its volume. */
export function withVolume<T extends PersistentVolumeClaim>(claim: T, { metadata }: Stored<PersistentVolume>): T {
  const { volumeName } = claim.spec ?? {};
  const annotations = { [bindCompleted]: 'yes', ...(volumeName === undefined ? { [boundByController]: 'yes' } : {}) };
  return annotated({ ...claim, spec: { ...claim.spec, volumeName: metadata.name } }, annotations);
}

/** Whether the claim has, or once had, the volume that it names. */
export function wasBound({ metadata }: PersistentVolumeClaim): boolean {
  return metadata.annotations?.[bindCompleted] !== undefined;
}

/** Whether the controller chose the binding, as opposed to a user. */
export function isBoundByController({ metadata }: PersistentVolume): boolean {
  return metadata.annotations?.[boundByController] !== undefined;
}

/** What a claim's status says once it has the volume. */
export function boundStatus(
  { status }: PersistentVolumeClaim,
  { spec }: PersistentVolume,
): NonNullable<PersistentVolumeClaim['status']> {
  const { conditions, ...rest } = status ?? {};
  const others = (conditions ?? []).filter(({ type }) => type !== boundCondition);
  return {
    ...rest,
    phase: 'Bound',
    accessModes: spec?.accessModes ?? [],
    capacity: spec?.capacity ?? {},
    ...(others.length === 0 ? {} : { conditions: others }),
  };
}

/** A volume's status; the time moves only with the phase. */
export function volumeStatus(
  { status }: PersistentVolume,
  phase: 'Available' | 'Bound' | 'Released' | 'Failed',
  wallMs: number,
  message?: string,
): NonNullable<PersistentVolume['status']> {
  const since = status?.phase === phase ? status.lastPhaseTransitionTime : undefined;
  return {
    phase,
    ...(message === undefined ? {} : { message }),
    lastPhaseTransitionTime: since ?? formatTime(wallMs),
  };
}

function annotated<T extends PersistentVolume | PersistentVolumeClaim>(
  object: T,
  annotations: Readonly<Record<string, string>>,
): T {
  const { metadata } = object;
  return { ...object, metadata: { ...metadata, annotations: { ...metadata.annotations, ...annotations } } };
}
