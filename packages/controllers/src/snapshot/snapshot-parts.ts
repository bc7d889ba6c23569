import { agentLacks, type LocalStageTask, resources } from '@berth/api';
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
  // `snapshotSource` has found all of these.
  const snapshot = view.of(snapshotResources.snapshots).get(keyOf(namespace, name)) as Snapshot;
  const content = contentOf(snapshot, view) as Content;
  const { task } = cloneRecordOf(content) as CloneRecord;
  const { parts = [] } = task as CloneTask;
  const places = new Map([
    [snapshot.spec?.source?.persistentVolumeClaimName, source.directory],
    ...parts.map(
      (part, index) =>
        ['path' in part ? part.path : part.claim, `${snapshotPartsDirectory(source.directory)}/${index}`] as const,
    ),
  ]);
  const missing = [claim, ...paths].find((each) => !places.has(each));
  if (missing !== undefined) return `VolumeSnapshot ${name} does not contain ${missing}`;
  const placeOf = (key: string) => places.get(key) as string;
  return { claim: placeOf(claim), host: Object.fromEntries(paths.map((path) => [path, placeOf(path)])) };
}
