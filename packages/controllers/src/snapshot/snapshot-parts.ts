import {
  copySourceOf,
  isSameLocation,
  type LocalStageTask,
  localVolumeLocation,
  type PersistentVolumeClaim,
  resources,
  setAsideDirectory,
} from '@berth/api';
import { backupPauseAnnotation, backupPauseSecondsOf } from '@berth/api/backup';
import { copiedPartName, setAsideKind, snapshotPartAnnotation } from '@berth/api/stack';
import {
  type CloneRecord,
  type CloneTask,
  cloneRecordOf,
  type MemberMoment,
  parseSnapshotGroup,
  parseSnapshotMoments,
  type SnapshotPart,
  snapshotGroupAnnotation,
  snapshotMomentsAnnotation,
  snapshotPartsDirectory,
  snapshotResources,
} from '@berth/api/volume-copy';
import type { View } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { type CloneSource, claimSource, localClaim, snapshotSource } from './clone-source.ts';
import { type Content, contentOf, type Snapshot } from './snapshot-binding.ts';

/** The source of a snapshot, with the other members of its group. A string says why they cannot be copied now. */
export function groupSource({ metadata }: Snapshot, first: string, view: View): CloneSource | string {
  const source = claimSource(metadata.namespace, first, view);
  const isEarlier = metadata.annotations?.[snapshotMomentsAnnotation] !== undefined;
  const text = metadata.annotations?.[snapshotGroupAnnotation] ?? (isEarlier ? '{}' : undefined);
  if (typeof source === 'string' || text === undefined) return source;
  const group = parseSnapshotGroup(text);
  if (group === undefined)
    return `${snapshotGroupAnnotation} must have the form {"CLAIM": ["/HOST/DIRECTORY"]}, found ${text.slice(0, 200)}`;
  const parts = new Map<string, SnapshotPart>();
  let { pauseSeconds } = source;
  for (const [claim, paths] of Object.entries(group)) {
    const member = claimSource(metadata.namespace, claim, view);
    if (typeof member === 'string') return member;
    if (member.nodeName !== source.nodeName)
      return `claim ${claim} is on node ${member.nodeName}, expected node ${source.nodeName} of claim ${first}`;
    pauseSeconds = Math.min(pauseSeconds, member.pauseSeconds);
    if (claim !== first) parts.set(claim, { claim, directory: member.directory });
    for (const path of paths) parts.set(path, { claim, path });
  }
  // A release gives the limit of the pods that it is about to start.
  if (metadata.annotations?.[backupPauseAnnotation] !== undefined) pauseSeconds = backupPauseSecondsOf([{ metadata }]);
  const members = new Map([[first, source.directory]]);
  for (const [name, part] of parts) members.set(name, 'path' in part ? part.path : part.directory);
  const moments = memberMoments(metadata.annotations?.[snapshotMomentsAnnotation], members);
  if (typeof moments === 'string') return moments;
  return { ...source, pauseSeconds, parts: [...parts.values()], ...(moments.length > 0 && { moments }) };
}

/** A moment that is not understood must not give the present data instead. */
function memberMoments(text = '{}', members: ReadonlyMap<string, string>): readonly MemberMoment[] | string {
  const moments = parseSnapshotMoments(text);
  if (moments === undefined || Object.keys(moments).some((part) => !members.has(part)))
    return `${snapshotMomentsAnnotation} must have the form {"CLAIM": {"kind": "log", "timeMs": 0}} for members of the group, found ${text.slice(0, 200)}`;
  return Object.entries(moments).map(([part, { kind, timeMs }]) => ({
    kind,
    timeMs,
    part,
    member: members.get(part) ?? '',
  }));
}

interface SnapshotUse extends Readonly<Record<'claim' | 'name' | 'namespace' | 'nodeName', string>> {
  readonly paths: readonly string[];
  readonly isCopy?: boolean | undefined;
}

/** Where a snapshot has the files of a claim and of host paths. A string says why they cannot be restored from it. */
export function snapshotFiles(use: SnapshotUse, view: Pick<View, 'of'>): NonNullable<LocalStageTask['saved']> | string {
  const { claim, isCopy, name, namespace, nodeName, paths } = use;
  if (isCopy === true) return refillFiles(use, view);
  const source = snapshotSource(namespace, name, view);
  if (typeof source === 'string') return source;
  if (source.nodeName !== nodeName)
    return `VolumeSnapshot ${name} is on node ${source.nodeName}: run "berth volume move ${claim} -n ${namespace} --to ${source.nodeName}" first`;
  const places = placesIn(namespace, name, source, view);
  const missing = [claim, ...paths].find((each) => !places.has(each));
  if (missing !== undefined) return `VolumeSnapshot ${name} does not contain ${missing}`;
  const placeOf = (key: string) => places.get(key) as string;
  return { claim: placeOf(claim), host: Object.fromEntries(paths.map((path) => [path, placeOf(path)])) };
}

/** By claim or host path, the directory that has its files. `source` is that of the snapshot. */
function placesIn(
  namespace: string,
  name: string,
  source: CloneSource,
  view: Pick<View, 'of'>,
): ReadonlyMap<string | undefined, string> {
  // `snapshotSource` has found all of these.
  const snapshot = view.of(snapshotResources.snapshots).get(keyOf(namespace, name)) as Snapshot;
  const content = contentOf(snapshot, view) as Content;
  const { task } = cloneRecordOf(content) as CloneRecord;
  const { parts = [] } = task as CloneTask;
  return new Map([
    [snapshot.spec?.source?.persistentVolumeClaimName, source.directory],
    ...parts.map(
      (part, index) =>
        ['path' in part ? part.path : part.claim, `${snapshotPartsDirectory(source.directory)}/${index}`] as const,
    ),
  ]);
}

/** As `snapshotFiles`, in the namespace `name` of a copy. Its StackCopy must be delivering its data to `namespace`. */
function refillFiles(
  { claim, name, namespace, nodeName, paths }: SnapshotUse,
  view: Pick<View, 'of'>,
): NonNullable<LocalStageTask['saved']> | string {
  const owner = copySourceOf(view.of(resources.namespaces).get(name));
  const copy = owner && view.of(resources.stackCopies).get(keyOf(owner.namespace, owner.name));
  if (
    copy?.metadata.uid !== owner?.uid ||
    copy?.spec.refill?.namespace !== namespace ||
    copy.status?.phase !== 'Delivering'
  )
    return `the namespace ${name} has no prepared data for ${namespace}`;
  const directories = new Map<string, string>();
  for (const part of [claim, ...paths]) {
    const source = snapshotSource(name, copiedPartName(part), view);
    if (typeof source === 'string') return source;
    if (source.nodeName !== nodeName) return `claim ${claim} has moved to node ${nodeName} meanwhile: try again`;
    directories.set(part, source.directory);
  }
  const placeOf = (part: string) => directories.get(part) as string;
  return { claim: placeOf(claim), host: Object.fromEntries(paths.map((path) => [path, placeOf(path)])) };
}

/**
 * The data of its source that a claim of a copy gets. It takes over only the snapshots that its own StackCopy owns,
 * because they are of no use afterwards. Undefined for a claim outside a copy.
 */
export function copiedPart({ metadata, spec }: PersistentVolumeClaim, view: View): CloneSource | string | undefined {
  const owner = copySourceOf(view.of(resources.namespaces).get(metadata.namespace ?? ''));
  const part = metadata.annotations?.[snapshotPartAnnotation];
  if (owner === undefined || part === undefined) return undefined;
  const { kind, name = '' } = spec?.dataSourceRef ?? {};
  if (kind === setAsideKind) return setAsideSource(owner.namespace, name, view);
  const source = snapshotSource(owner.namespace, name, view);
  if (typeof source === 'string') return source;
  const directory = placesIn(owner.namespace, name, source, view).get(part);
  if (directory === undefined) return `VolumeSnapshot ${name} does not contain ${part}`;
  const { ownerReferences = [] } =
    view.of(snapshotResources.snapshots).get(keyOf(owner.namespace, name))?.metadata ?? {};
  return {
    ...source,
    directory,
    sizeBytes: 0,
    ...(ownerReferences.some(({ uid }) => uid === owner.uid) && { isTaken: true }),
  };
}

function setAsideSource(namespace: string, name: string, view: View): CloneSource | string {
  const volume = localClaim(namespace, name, view)?.volume;
  const former = volume && setAsideDirectory(volume);
  if (former === undefined) return `claim ${name} has set no data aside`;
  const { directory, nodeName } = former;
  // An administrator may have given the directory to another team.
  const isAdopted = view
    .of(resources.persistentVolumes)
    .list()
    .some((each) => isSameLocation(former, localVolumeLocation(each)));
  return isAdopted
    ? `the data that claim ${name} has set aside belongs to another volume now`
    : { nodeName, directory, pauseSeconds: 0, sizeBytes: 0 };
}
