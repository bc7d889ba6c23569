import {
  directoryCreatedAnnotation,
  isExcludedClaim,
  isFinalPhase,
  type LocalVolumeLocation,
  localVolumeLocation,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type PodSpec,
  podClaims,
  resources,
  type Stored,
  volumeAccess,
} from '@berth/api';
import {
  type BackupVolume,
  isPinClaim,
  type RestoreSource,
  restoreFromAnnotation,
  restoreSourceOf,
} from '@berth/api/backup';
import type { View } from '../controller.ts';
import { templatePods } from '../template-pods.ts';
import { hostDirectoryGroups } from './host-directory-groups.ts';

type Objects = Pick<View, 'of'>;

export interface LocalClaim extends LocalVolumeLocation {
  readonly claim: Stored<PersistentVolumeClaim>;
  readonly volume: Stored<PersistentVolume>;
}

/** The local volume that is bound to the claim. The volume must name the claim too, since anyone can name a volume. */
function localClaim(view: Objects, claim: Stored<PersistentVolumeClaim>): LocalClaim | undefined {
  const volume = view.of(resources.persistentVolumes).get(claim.spec?.volumeName ?? '');
  const location = volume && localVolumeLocation(volume);
  return location && volume.spec?.claimRef?.uid === claim.metadata.uid ? { ...location, claim, volume } : undefined;
}

function isCovered(claim: PersistentVolumeClaim): boolean {
  const { ownerReferences = [] } = claim.metadata;
  const isEphemeral = ownerReferences.some(({ controller, kind }) => kind === 'Pod' && controller === true);
  return !isEphemeral && !isExcludedClaim(claim);
}

/** A claim that was deleted by mistake stays in use for as long as its pod runs. */
function isLeaving(
  view: Objects,
  { metadata: { deletionTimestamp, name, namespace } }: PersistentVolumeClaim,
): boolean {
  if (deletionTimestamp === undefined) return false;
  return !view
    .of(resources.pods)
    .list(namespace)
    .filter(
      ({ metadata, spec, status }) => spec.nodeName && !metadata.deletionTimestamp && !isFinalPhase(status?.phase),
    )
    .some((pod) => podClaims(pod).some((each) => each.name === name));
}

/** The data in another backup that a claim waits for, unless backups leave the claim out. */
export function awaitedSource(claim: PersistentVolumeClaim): RestoreSource | undefined {
  const source = restoreSourceOf(claim.metadata.annotations?.[restoreFromAnnotation]);
  return isCovered(claim) && claim.metadata.deletionTimestamp === undefined && source?.local === undefined
    ? source
    : undefined;
}

/** The claims without whose data a backup of the namespace is not complete. */
export function expectedVolumes(view: Objects, namespace: string): readonly BackupVolume[] {
  const local = new Set(claimsToBackUp(view, namespace).map(({ claim }) => claim.metadata.uid));
  return view
    .of(resources.persistentVolumeClaims)
    .list(namespace)
    .filter((claim) => local.has(claim.metadata.uid) || awaitedSource(claim) !== undefined)
    .map((claim) => ({
      namespace,
      claim: claim.metadata.name,
      claimUid: claim.metadata.uid,
      state: 'Waiting',
      ...(isPinClaim(claim) && { isPin: true }),
    }));
}

/** Why a restored claim that has had no pod yet cannot be copied. Undefined for other claims. */
export function unfilledReason(
  view: Objects,
  { claim, namespace }: Pick<BackupVolume, 'claim' | 'namespace'>,
): string | undefined {
  const found = view.of(resources.persistentVolumeClaims).get(`${namespace}/${claim}`);
  const source = found && localClaim(view, found) === undefined ? awaitedSource(found) : undefined;
  return (
    source &&
    `its data is only in the backup ${source.backup.slice(0, 253)}: start a service that mounts the claim, which restores it. If you no longer need it, run "berth delete pvc/${claim} -n ${namespace}"`
  );
}

/** The claims of a namespace whose volumes a backup copies. */
export function claimsToBackUp(view: Objects, namespace: string): readonly LocalClaim[] {
  return view
    .of(resources.persistentVolumeClaims)
    .list(namespace)
    .filter((claim) => isCovered(claim) && !isLeaving(view, claim))
    .flatMap((claim) => localClaim(view, claim) ?? [])
    .filter(({ volume }) => volume.metadata.annotations?.[directoryCreatedAnnotation] !== undefined);
}

interface ClaimUser {
  readonly names: readonly string[];
  readonly nodeName?: string | undefined;
}

/** The pods, and those that a workload can create between two captures: a pod is absent while it is replaced. */
export function* claimUsers(view: Objects, namespace: string, names: readonly string[]): Iterable<ClaimUser> {
  const namesIn = (spec: PodSpec | undefined): readonly string[] =>
    spec?.volumes?.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []) ?? [];
  for (const { spec, status } of view.of(resources.pods).list(namespace))
    if (status?.phase !== 'Succeeded') yield { names: namesIn(spec), nodeName: spec.nodeName };
  // A nightly dump must not lengthen the pause of the database that it reads.
  for (const { spec, workloadKind } of templatePods(namespace, names, view))
    if (workloadKind !== resources.cronJobs.kind) yield { names: namesIn(spec) };
}

/** Claims that share a pod or a host directory are copied from one capture. */
export function sharingPods(view: Objects, claims: readonly LocalClaim[]): readonly (readonly LocalClaim[])[] {
  const groupOf = new Map(claims.map((each) => [each.claim.metadata.name, [each]]));
  const groups = new Set(groupOf.values());
  const namespace = claims[0]?.claim.metadata.namespace ?? '';
  const users = [...claimUsers(view, namespace, [...groupOf.keys()]), ...hostDirectoryGroups(claims)];
  for (const { names, nodeName: assigned } of users) {
    const named = [...new Set(names.map((name) => groupOf.get(name)))].filter((group) => group !== undefined);
    // A pod that waits for its node can start between two captures.
    const node = assigned ?? named[0]?.[0]?.nodeName;
    const isUsed = ({ claim, nodeName }: LocalClaim) => nodeName === node && names.includes(claim.metadata.name);
    const used = named.filter((group) => group.some(isUsed));
    if (used.length < 2) continue;
    const merged = used.flat();
    for (const group of used) groups.delete(group);
    for (const { claim } of merged) groupOf.set(claim.metadata.name, merged);
    groups.add(merged);
  }
  return [...groups];
}

/** Undefined if the claim or its volume is gone. */
export function presentClaim(view: Objects, { claim, claimUid, namespace }: BackupVolume): LocalClaim | undefined {
  const found = view.of(resources.persistentVolumeClaims).get(`${namespace}/${claim}`);
  return found?.metadata.uid === claimUid ? localClaim(view, found) : undefined;
}

/** Whether the claim's data is in the directory that the backup reads. */
export function isInPlace(view: Objects, volume: BackupVolume): boolean {
  const now = presentClaim(view, volume);
  if (now === undefined || volumeAccess(now.volume).restore !== undefined) return false;
  return now.nodeName === volume.node && now.directory === volume.directory;
}
