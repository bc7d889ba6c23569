import {
  adoptionOf,
  directoryCreatedAnnotation,
  isSameLocation,
  type LocalVolumeLocation,
  localVolumeFinalizer,
  localVolumeLocation,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  resourceAmount,
  type Stored,
  type VolumeDirectory,
  volumeAccess,
  volumeFinalizer,
  volumeHistoryOf,
  withVolumeHistory,
} from '@berth/api';
import type { DeletedVolume } from '@berth/api/backup';

type Claim = Stored<PersistentVolumeClaim>;
type Volume = Stored<PersistentVolume>;

/** Only servers, administrators and the node can write the fields by which this decides who gets the data. */
export interface DeletionEvidence {
  /** The deleted claim, from the history. */
  readonly past: Claim;
  /** The revision at which it was read. */
  readonly at: number;
  /** The last state of the volume that it named. */
  readonly last: Volume;
  /** The claim that has its name now. */
  readonly present: Claim | undefined;
  readonly volumes: readonly Volume[];
  readonly node: Node | undefined;
  /** What the node has at the volume's last location. */
  readonly directory: VolumeDirectory | 'missing' | 'unknown';
  readonly nowMs: number;
}

export interface Reattachment extends DeletedVolume {
  /** The volume to store, which gives the present claim the data. A new one has no UID. */
  readonly write?: PersistentVolume | undefined;
}

/** Decides whether the present claim may get the data of a deleted one, and how. */
export function reattachment(evidence: DeletionEvidence): Reattachment {
  const { directory, last, node, past, present, volumes } = evidence;
  const { annotations, name, uid } = last.metadata;
  const location = localVolumeLocation(last);
  const named = volumes.find(({ metadata }) => metadata.name === name);
  const gone = (message: string) => ({ state: 'gone', message }) as const;
  if (location === undefined) return named ? { state: 'external', message: '' } : gone(`volume ${name} was deleted`);
  const own = present && volumes.find((each) => claimUidOf(each) === present.metadata.uid);
  if (own !== undefined && (own === named || uses(own, location))) return progress(own, location, evidence);
  if (claimUidOf(last) !== past.metadata.uid)
    return named ? { state: 'external', message: '' } : gone(`volume ${name} was last bound to another claim`);
  if (annotations?.[directoryCreatedAnnotation] === undefined) return { state: 'unused', message: '' };
  if (named !== undefined && claimUidOf(named) === past.metadata.uid) return rebinding(named, present);
  const { nodeName } = location;
  if (node === undefined) return gone(`its node ${nodeName} was removed`);
  if (directory === 'unknown')
    return {
      state: 'blocked',
      message: `node ${nodeName} or its disk is not available: repeat this command when it is`,
    };
  if (directory === 'missing') return gone(`node ${nodeName} no longer has the directory of volume ${name}`);
  if (directory.volumeUid === undefined)
    return {
      state: 'blocked',
      message: `node ${nodeName} cannot confirm whose data ${location.directory} has: ask an administrator to check it, and to run "berth volume adopt ${location.directory} --node ${nodeName} --claim ${past.metadata.name} -n ${past.metadata.namespace} --replace"`,
    };
  if (directory.volumeUid !== uid || volumes.some((each) => uses(each, location)))
    return gone('a later volume has taken over its directory (to undo a later deletion, omit --at)');
  const message = `the claim gets back the data that node ${nodeName} has kept since the deletion of volume ${name}`;
  if (own !== undefined)
    return localVolumeLocation(own) === undefined ? otherVolume(evidence) : switching(own, location, message);
  if (!mayBind(present, name)) return otherVolume(evidence);
  return { state: 'kept', message, write: present && recreated(evidence, present) };
}

/** Without `--at`, the command would undo the deletion of the present claim. */
function otherVolume({ at, past: { metadata } }: DeletionEvidence): Reattachment {
  return {
    state: 'blocked',
    message: `the present claim names a volume that is missing or not local: delete that claim if you do not need its data, and run "berth restore pvc/${metadata.name} -n ${metadata.namespace} --at ${at}"`,
  };
}

function claimUidOf({ spec }: Volume): string | undefined {
  return spec?.claimRef?.uid;
}

function uses(volume: Volume, location: LocalVolumeLocation): boolean {
  return [localVolumeLocation(volume), adoptionOf(volumeAccess(volume))].some((each) => isSameLocation(location, each));
}

function mayBind(claim: Claim | undefined, volumeName: string): boolean {
  return (claim?.spec?.volumeName ?? volumeName) === volumeName;
}

function progress(own: Volume, location: LocalVolumeLocation, { directory, present }: DeletionEvidence): Reattachment {
  const { name } = own.metadata;
  if (directory === 'missing' && uses(own, location))
    return { state: 'gone', message: `node ${location.nodeName} no longer has the directory of volume ${name}` };
  if (adoptionOf(volumeAccess(own)) !== undefined)
    return { state: 'pending', message: `volume ${name} will switch to it when its pods have stopped` };
  return present?.status?.phase === 'Bound' && mayBind(present, name)
    ? { state: 'attached', message: '' }
    : { state: 'pending', message: `the claim is not bound to volume ${name} yet` };
}

/** For a volume whose object has outlived the claim. */
function rebinding(volume: Volume, present: Claim | undefined): Reattachment {
  const { deletionTimestamp, name } = volume.metadata;
  if (deletionTimestamp !== undefined || volume.spec?.persistentVolumeReclaimPolicy === 'Delete')
    return {
      state: 'pending',
      message: `the nodes of volume ${name} have not released it yet: repeat this command when they are ready`,
    };
  if (!mayBind(present, name))
    return {
      state: 'blocked',
      message: `the claim has another volume now: have an administrator run "berth delete pv/${name}", which keeps the data of that retained volume, and repeat this command`,
    };
  const message = `the claim is bound to its retained volume ${name} again`;
  return { state: 'kept', message, write: present && { ...volume, spec: specFor(volume, present) } };
}

function switching(own: Volume, location: LocalVolumeLocation, message: string): Reattachment {
  const { reason } = volumeAccess(own);
  if (reason !== undefined)
    return {
      state: 'blocked',
      message: `volume ${own.metadata.name} ${reason}: repeat this command when that has ended`,
    };
  const annotations = { [directoryCreatedAnnotation]: 'adopted', ...own.metadata.annotations };
  const history = { ...volumeHistoryOf(own), adoption: { ...location, isRestore: true } };
  return {
    state: 'kept',
    message: `${message}. Its pods are deleted for the switch, and its present data is kept for as long as deleted data`,
    write: withVolumeHistory({ ...own, metadata: { ...own.metadata, annotations } }, history),
  };
}

/** The volume as it was, without its copies and locks. In its new generation, earlier records are no conflict. */
function recreated({ last, nowMs }: DeletionEvidence, claim: Claim): PersistentVolume {
  const { annotations = {}, labels = {}, name } = last.metadata;
  const lasting = Object.entries(annotations).filter(
    ([key]) => key === directoryCreatedAnnotation || !key.includes('berth.dev/'),
  );
  const finalizers = [volumeFinalizer, localVolumeFinalizer];
  const metadata = { name, labels, annotations: Object.fromEntries(lasting), finalizers };
  const volume = { apiVersion: 'v1', kind: 'PersistentVolume', metadata, spec: specFor(last, claim) } as const;
  return withVolumeHistory(volume, { generation: nowMs, settled: nowMs, isCopy: false });
}

function specFor({ spec }: Volume, claim: Claim): NonNullable<PersistentVolume['spec']> {
  const { name, namespace = '', uid } = claim.metadata;
  const [storage = '0'] = [spec?.capacity, claim.spec?.resources?.requests]
    .flatMap((each) => each?.['storage'] ?? [])
    .sort((a, b) => resourceAmount('storage', b) - resourceAmount('storage', a));
  const claimRef = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', name, namespace, uid };
  return { ...spec, capacity: { storage }, claimRef };
}
