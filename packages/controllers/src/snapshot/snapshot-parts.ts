import { agentLacks, type LocalStageTask, type PersistentVolumeClaim, resources } from '@berth/api';
import { copySourceOf, snapshotPartAnnotation } from '@berth/api/internal';
import {
  type CloneRecord,
  type CloneTask,
  cloneRecordOf,
  parseSnapshotGroup,
  type SnapshotPart,
  snapshotGroupAnnotation,
  snapshotPartsDirectory,
  snapshotResources,
} from '@berth/api/volume-copy';
import type { View } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { type CloneSource, claimSource, snapshotSource } from './clone-source.ts';
import { type Content, contentOf, type Snapshot } from './snapshot-binding.ts';

/** The source of a snapshot, with the other members of its group. A string says why they cannot be copied now. */
export function groupSource({ metadata }: Snapshot, first: string, view: View): CloneSource | string {
  const source = claimSource(metadata.namespace, first, view);
  const text = metadata.annotations?.[snapshotGroupAnnotation];
  if (typeof source === 'string' || text === undefined) return source;
  const group = parseSnapshotGroup(text);
  if (group === undefined)
    return `${snapshotGroupAnnotation} must have the form {"CLAIM": ["/HOST/DIRECTORY"]}, found ${text.slice(0, 200)}`;
  if (agentLacks(view.of(resources.nodes).get(source.nodeName), 'localRestores'))
    return `${snapshotGroupAnnotation} needs release 0.4.0 on node ${source.nodeName}: run "berth upgrade"`;
  const parts = new Map<string, SnapshotPart>();
  let { pauseSeconds } = source;
  for (const [claim, paths] of Object.entries(group)) {
    const member = claimSource(metadata.namespace, claim, view);
    if (typeof member === 'string') return member;
    if (member.nodeName !== source.nodeName)
      return `claim ${claim} is on node ${member.nodeName}, expected node ${source.nodeName} of claim ${first}`;
    pauseSeconds = Math.min(pauseSeconds, member.pauseSeconds);
    if (claim !== first) parts.set(claim, { claim, directory: member.directory, claimBytes: member.sizeBytes });
    for (const path of paths) parts.set(path, { claim, path });
  }
  return { ...source, pauseSeconds, parts: [...parts.values()] };
}

interface SnapshotUse extends Readonly<Record<'claim' | 'name' | 'namespace' | 'nodeName', string>> {
  readonly paths: readonly string[];
}

/** Where a snapshot has the files of a claim and of host paths. A string says why they cannot be restored from it. */
export function snapshotFiles(
  { claim, name, namespace, nodeName, paths }: SnapshotUse,
  view: Pick<View, 'of'>,
): NonNullable<LocalStageTask['saved']> | string {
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

/**
 * The part of a snapshot that a claim of a copy takes over. Only the snapshots that its own StackCopy owns qualify,
 * because they are of no use afterwards. Undefined for a claim outside a copy.
 */
export function takenPart({ metadata, spec }: PersistentVolumeClaim, view: View): CloneSource | string | undefined {
  const owner = copySourceOf(view.of(resources.namespaces).get(metadata.namespace ?? ''));
  const part = metadata.annotations?.[snapshotPartAnnotation];
  if (owner === undefined || part === undefined) return undefined;
  const { name = '' } = spec?.dataSourceRef ?? {};
  const snapshot = view.of(snapshotResources.snapshots).get(keyOf(owner.namespace, name));
  if (snapshot?.metadata.ownerReferences?.some(({ uid }) => uid === owner.uid) !== true)
    return `the copy ${owner.name} has no VolumeSnapshot ${name}`;
  const source = snapshotSource(owner.namespace, name, view);
  if (typeof source === 'string') return source;
  const directory = placesIn(owner.namespace, name, source, view).get(part);
  if (directory === undefined) return `VolumeSnapshot ${name} does not contain ${part}`;
  return { ...source, directory, sizeBytes: 0, isTaken: true };
}
