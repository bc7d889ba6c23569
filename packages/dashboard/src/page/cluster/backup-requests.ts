import { formatTime, type PersistentVolumeClaim } from '@berth/api';
import {
  type BackupContents,
  clusterBackupNamespace,
  requestRestore,
  restoreFromAnnotation,
  restoreSourceOf,
  withoutVolumeState,
} from '@berth/api/backup';
import { collectionPath, objectPath } from '../model/api-kind.ts';
import { apiRequest } from './api-request.ts';
import { clientAt } from './restore.ts';

const ofBerth = { group: 'berth.dev', version: 'v1', isNamespaced: true };
const stored = { ...ofBerth, resource: 'storedbackups' };
const claims = { group: '', version: 'v1', resource: 'persistentvolumeclaims', isNamespaced: true };

export function storedBackupsPath(namespace: string | undefined, target: string): string {
  return `${collectionPath(stored, namespace)}?${new URLSearchParams({ target })}`;
}

/** Starts a backup of a namespace, or without one of the whole cluster. */
export async function startBackup(namespace: string | undefined, target: string, nowMs: number): Promise<void> {
  const time = formatTime(nowMs).replace(/[-:Z]/g, '').replace('T', '-');
  const body = {
    metadata: { name: `${namespace ?? 'cluster'}-${time}` },
    spec: { target, scope: namespace === undefined ? 'Cluster' : 'Namespace' },
  };
  const path = collectionPath({ ...ofBerth, resource: 'backups' }, namespace ?? clusterBackupNamespace);
  await apiRequest(path, { method: 'POST', body });
}

/** The part of a stored backup that belongs to one namespace. */
export interface BackupPart {
  readonly namespace: string;
  readonly target: string;
  readonly backup: string;
}

/** The request changes nothing: a restore begins only when a Restore or a new claim gets one of the returned sources. */
export function readBackup(
  { backup, namespace, target }: BackupPart,
  query: Readonly<Record<string, string>>,
  signal?: AbortSignal,
): Promise<BackupContents> {
  const path = `${objectPath(stored, namespace, backup)}/restore?${new URLSearchParams({ ...query, target })}`;
  return apiRequest<BackupContents>(path, { method: 'POST', ...(signal && { signal }) });
}

function sourceOf({ sources }: BackupContents, claim: string): string {
  const source = Object.hasOwn(sources, claim) ? sources[claim] : undefined;
  if (!source) throw new Error(`the backup has no data of the claim ${claim}`);
  return source;
}

/** Replaces the data of a claim. It fails if the claim with this UID no longer exists. */
export async function restoreOver(part: BackupPart, name: string, uid: string): Promise<void> {
  const source = sourceOf(await readBackup(part, { claim: name, replace: 'true' }), name);
  if (restoreSourceOf(source)?.replaces !== uid) throw new Error(`the claim ${name} was deleted meanwhile`);
  await requestRestore(clientAt(), part.namespace, [{ name, source }]);
}

/** Creates a claim that is filled with the data of `claim` before its first pod starts. */
export async function restoreAs(part: BackupPart, claim: string, name: string): Promise<void> {
  const contents = await readBackup(part, { claim, as: name });
  const saved: PersistentVolumeClaim | undefined = contents.objects.find(
    ({ apiVersion, kind, metadata }) =>
      apiVersion === 'v1' && kind === 'PersistentVolumeClaim' && metadata.name === claim,
  );
  if (saved === undefined) throw new Error(`the claim cannot be read from the backup: ${contents.withheld.join('; ')}`);
  const annotations = {
    ...withoutVolumeState(saved.metadata.annotations),
    [restoreFromAnnotation]: sourceOf(contents, claim),
  };
  // With its old labels, a copy would be selected together with the original.
  const metadata = { name, annotations, labels: name === claim ? saved.metadata.labels : undefined };
  const body = { metadata, spec: { ...saved.spec, volumeName: undefined } };
  await apiRequest(collectionPath(claims, part.namespace), { method: 'POST', body });
}
