import { type ApiObject, formatTime, type PersistentVolumeClaim } from '@berth/api';
import {
  type BackupContents,
  clusterBackupNamespace,
  type Restore,
  restoreFromAnnotation,
  restoreSourceOf,
  withoutVolumeState,
} from '@berth/api/backup';
import { found, requestRestore, restoresPath } from '@berth/client';
import { collectionPath, objectPath } from '../model/api-kind.ts';
import { apiRequest } from './api-request.ts';
import { jsonClient } from './json-client.ts';
import { clientAt } from './restore.ts';
import { confirmedWrite } from './write-result.ts';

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
  await create(path, body);
}

/** `isOwn` tells the created object from an older one with its name. */
async function create(
  path: string,
  body: Pick<ApiObject, 'metadata'>,
  isOwn = (_stored: ApiObject) => true,
): Promise<void> {
  await confirmedWrite(
    () => apiRequest<ApiObject>(path, { method: 'POST', body }),
    async () => {
      const stored = await found<ApiObject>(jsonClient(), `${path}/${encodeURIComponent(body.metadata.name ?? '')}`);
      return stored !== undefined && isOwn(stored) && stored;
    },
  );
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
  const client = clientAt();
  await confirmedWrite(
    () => requestRestore(client, part.namespace, [{ name, source }]),
    async () => {
      const { items } = await client.json<{ readonly items: readonly Restore[] }>({
        path: restoresPath(part.namespace),
      });
      return items.find(({ spec }) => spec.claims.some((each) => each.source === source));
    },
  );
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
  const metadata = { name, annotations, labels: (name === claim && saved.metadata.labels) || {} };
  const body = { metadata, spec: { ...saved.spec, volumeName: undefined } };
  const isOwn = (stored: ApiObject): boolean =>
    stored.metadata.annotations?.[restoreFromAnnotation] === annotations[restoreFromAnnotation];
  await create(collectionPath(claims, part.namespace), body, isOwn);
}
