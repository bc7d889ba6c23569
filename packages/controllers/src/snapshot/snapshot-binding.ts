import { localVolumeDriver, type Stored } from '@berth/api';
import {
  snapshotGroup,
  snapshotResources,
  type VolumeSnapshot,
  type VolumeSnapshotClass,
  type VolumeSnapshotContent,
} from '@berth/api/volume-copy';
import type { View } from '../controller.ts';
import { keyOf } from '../object-key.ts';

export type Snapshot = Stored<VolumeSnapshot>;
export type Content = Stored<VolumeSnapshotContent>;

const { classes, contents, snapshots } = snapshotResources;
const defaultAnnotation = 'snapshot.storage.kubernetes.io/is-default-class';
const implicitClass: VolumeSnapshotClass = {
  apiVersion: `${snapshotGroup}/v1`,
  kind: 'VolumeSnapshotClass',
  metadata: {},
  driver: localVolumeDriver,
  deletionPolicy: 'Delete',
};

/** The snapshot controller of Kubernetes chooses the same name, so the two never create a content each. */
export function contentNameOf({ metadata, spec }: Snapshot): string {
  return spec?.source?.volumeSnapshotContentName ?? `snapcontent-${metadata.uid}`;
}

export function snapshotKeyOf({ spec }: Content): string {
  return keyOf(spec?.volumeSnapshotRef?.namespace, spec?.volumeSnapshotRef?.name ?? '');
}

export function isLocalContent({ spec }: Content): boolean {
  return spec?.driver === localVolumeDriver;
}

/** The snapshot that the content names, if that names the content too. Its status, which a team may write, is not read. */
export function snapshotOf(content: Content, view: Pick<View, 'of'>): Snapshot | undefined {
  const snapshot = view.of(snapshots).get(snapshotKeyOf(content));
  if (snapshot === undefined || contentNameOf(snapshot) !== content.metadata.name) return undefined;
  return ['', snapshot.metadata.uid].includes(content.spec?.volumeSnapshotRef?.uid ?? '') ? snapshot : undefined;
}

export function contentOf(snapshot: Snapshot, view: Pick<View, 'of'>): Content | undefined {
  const content = view.of(contents).get(contentNameOf(snapshot));
  return content && snapshotOf(content, view)?.metadata.uid === snapshot.metadata.uid ? content : undefined;
}

/** The class of a snapshot of a local volume, which has no name if there is no default. A string says why there is none. */
export function snapshotClassOf({ spec }: Snapshot, view: View): VolumeSnapshotClass | string {
  const all: readonly VolumeSnapshotClass[] = view.of(classes).list();
  const name = spec?.volumeSnapshotClassName;
  if (name !== undefined)
    return (
      all.find(({ metadata }) => metadata.name === name) ??
      `VolumeSnapshotClass ${name} does not exist: create it, or remove spec.volumeSnapshotClassName`
    );
  const defaults = all.filter(
    ({ driver, metadata }) => driver === localVolumeDriver && metadata.annotations?.[defaultAnnotation] === 'true',
  );
  if (defaults.length > 1) return `${defaults.length} classes are the default: set spec.volumeSnapshotClassName`;
  return defaults[0] ?? implicitClass;
}
