import { formatTime, localVolumeDriver, resources, sameValue, spaceRefusalText } from '@berth/api';
import { snapshotGroup, snapshotResources, type VolumeSnapshotClass } from '@berth/api/volume-copy';
import type { Controller, Now, Plan, View, Write } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { localClaim, recheckMs } from './clone-source.ts';
import {
  type Content,
  contentNameOf,
  contentOf,
  isLocalContent,
  type Snapshot,
  snapshotClassOf,
  snapshotKeyOf,
} from './snapshot-binding.ts';

const { contents, snapshots } = snapshotResources;
/** Tells this controller's errors from those of another snapshot controller. */
const errorPrefix = `${localVolumeDriver}: `;

/** Creates the content of each snapshot of a local volume, and shows the content's state in the snapshot. */
export const snapshotController: Controller = {
  name: 'volume-snapshot',
  watches: [
    { resource: snapshots, keys: (snapshot) => [objectKey(snapshot)] },
    { resource: contents, keys: (content) => [snapshotKeyOf(content)] },
  ],
  reconcile(view, key, now): Plan {
    const snapshot: Snapshot | undefined = view.of(snapshots).get(key);
    if (snapshot === undefined || isDeleting(snapshot) || hasOtherController(snapshot)) return { writes: [] };
    const content = contentOf(snapshot, view);
    if (content !== undefined) return { writes: isLocalContent(content) ? showContent(snapshot, content, now) : [] };
    if (hasOtherDriver(snapshot, view)) return { writes: [] };
    const creation = contentCreation(snapshot, view);
    if (typeof creation !== 'string') return { writes: [creation] };
    return { writes: report(snapshot, { readyToUse: false }, creation, now), requeueAfterMs: recheckMs };
  },
};

/** The snapshot controller of Kubernetes gives each snapshot a finalizer or an error before it does anything else. */
export function hasOtherController({ metadata: { finalizers = [] }, status }: Snapshot): boolean {
  return (
    finalizers.some((name) => name.startsWith('snapshot.storage.kubernetes.io/')) ||
    status?.error?.message?.startsWith(errorPrefix) === false
  );
}

function hasOtherDriver(snapshot: Snapshot, view: View): boolean {
  const { namespace } = snapshot.metadata;
  const content = view.of(contents).get(contentNameOf(snapshot));
  if (content !== undefined) return !isLocalContent(content);
  const name = snapshot.spec?.source?.persistentVolumeClaimName ?? '';
  if (localClaim(namespace, name, view) !== undefined) return false;
  const { storageClassName = '', volumeName } =
    view.of(resources.persistentVolumeClaims).get(keyOf(namespace, name))?.spec ?? {};
  const snapshotClass = snapshotClassOf(snapshot, view);
  const drivers = [
    view.of(resources.storageClasses).get(storageClassName)?.provisioner,
    typeof snapshotClass === 'string' ? undefined : snapshotClass.driver,
  ];
  return volumeName !== undefined || drivers.some((driver = localVolumeDriver) => driver !== localVolumeDriver);
}

/** A string says why a snapshot without a content gets none now. */
export function contentCreation(snapshot: Snapshot, view: View): Write | string {
  const { metadata, spec, status } = snapshot;
  const claim = spec?.source?.persistentVolumeClaimName;
  // A snapshot that has lost its content is not taken again, because it would have newer data.
  if (claim === undefined || status?.boundVolumeSnapshotContentName !== undefined)
    return `there is no VolumeSnapshotContent ${contentNameOf(snapshot)} whose spec.volumeSnapshotRef names this snapshot`;
  const snapshotClass = snapshotClassOf(snapshot, view);
  if (typeof snapshotClass === 'string') return snapshotClass;
  const source = localClaim(metadata.namespace, claim, view);
  if (source === undefined)
    return `claim ${claim} does not exist or has no volume yet: the snapshot is taken when a pod has mounted it`;
  if (snapshotClass.driver !== localVolumeDriver)
    return `claim ${claim} has a local volume, but the class has the driver ${snapshotClass.driver}: remove spec.volumeSnapshotClassName`;
  return { kind: 'create', resource: contents, object: newContent(snapshot, snapshotClass, source.location.directory) };
}

function newContent(snapshot: Snapshot, { deletionPolicy, metadata }: VolumeSnapshotClass, volumeHandle: string) {
  const { name, namespace, uid } = snapshot.metadata;
  const apiVersion = `${snapshotGroup}/v1`;
  return {
    apiVersion,
    kind: 'VolumeSnapshotContent',
    metadata: { name: contentNameOf(snapshot) },
    spec: {
      driver: localVolumeDriver,
      deletionPolicy,
      source: { volumeHandle },
      sourceVolumeMode: 'Filesystem',
      ...(metadata.name !== undefined && { volumeSnapshotClassName: metadata.name }),
      volumeSnapshotRef: { apiVersion, kind: 'VolumeSnapshot', name, namespace, uid },
    },
  };
}

function showContent(snapshot: Snapshot, { metadata, status }: Content, now: Now): readonly Write[] {
  const { creationTime, error, readyToUse = false, restoreSize } = status ?? {};
  const shown = {
    boundVolumeSnapshotContentName: metadata.name,
    readyToUse,
    ...(creationTime !== undefined && { creationTime: formatTime(Math.round(Number(creationTime) / 1e6)) }),
    ...(restoreSize !== undefined && { restoreSize: storageQuantity(restoreSize) }),
  };
  return report(snapshot, shown, error?.message, now);
}

export function storageQuantity(bytes: number): string {
  const units = ['', 'Ki', 'Mi', 'Gi', 'Ti'];
  const power = units.findLastIndex((_unit, at) => bytes % 1024 ** at === 0);
  return `${bytes / 1024 ** power}${units[power]}`;
}

function report(snapshot: Snapshot, fields: object, error: string | undefined, now: Now): readonly Write[] {
  return snapshotStatusWrites(snapshots, snapshot, fields, error && errorPrefix + error, now);
}

/** Changes fields of the status, and sets or clears its error. */
export function snapshotStatusWrites(
  resource: string,
  before: Snapshot | Content,
  fields: object,
  message: string | undefined,
  { wallMs }: Now,
): readonly Write[] {
  const { error: old, ...rest } = before.status ?? {};
  const error = message === old?.message ? old : { message, time: formatTime(wallMs) };
  const object = { ...before, status: { ...rest, ...fields, ...(message !== undefined && { error }) } };
  if (sameValue(before.status, object.status)) return [];
  // The health model reads events, but no custom resources.
  const isRefused = resource === snapshots && message?.includes(spaceRefusalText) === true;
  const event = { about: before, type: 'Warning', reason: 'SnapshotRefused', message: message ?? '' } as const;
  return [{ kind: 'updateStatus', resource, object, ...(isRefused && { event }) }];
}
