import { isRestoreFinished, isRestoreRetrying, type Restore, type RestoreClaim } from '../berth/v1/restore.ts';
import { type RestoreObjects, restoreCommandOf } from '../berth/v1/restore-objects.ts';
import { restoreErrorAnnotation, restoreFromAnnotation, restoreSourceOf } from '../core/v1/backup-annotations.ts';
import { serversLack } from '../earlier-releases/object-restores.ts';
import { ApiFailure, type JsonClient } from '../json-client.ts';
import { patchForRestore, restoreQuery } from './restore-client.ts';

export function restoresPath(namespace: string): string {
  return `/apis/berth.dev/v1/namespaces/${encodeURIComponent(namespace)}/restores`;
}

/**
 * Starts to replace the data of bound claims, unless the same restore is running. Returns undefined if it annotated the
 * claims one by one instead, because the server or the user's role is older than the kind Restore.
 */
export async function requestRestore(
  client: JsonClient,
  namespace: string,
  claims: readonly RestoreClaim[],
  objects?: RestoreObjects,
): Promise<Restore | undefined> {
  const path = restoresPath(namespace);
  const listed = await client.json<{ readonly items: readonly Restore[] }>({ path }).catch(unlessUnavailable);
  const commandOf = (of: RestoreObjects | undefined) => of && restoreCommandOf(of, namespace);
  const running = listed?.items.find(
    (each) =>
      isProgressing(each) &&
      dataOf(each.spec.claims) === dataOf(claims) &&
      commandOf(each.spec.objects) === commandOf(objects),
  );
  if (running !== undefined) return running;
  if (listed !== undefined && (await mayCreate(client, { group: 'berth.dev', resource: 'restores', namespace }))) {
    const body = { metadata: { generateName: 'restore-' }, spec: { claims, objects } };
    return await client.json<Restore>({ method: 'POST', path, query: restoreQuery, body });
  }
  for (const { name, source } of claims) {
    const annotations = { [restoreFromAnnotation]: source, [restoreErrorAnnotation]: null };
    await patchForRestore(client, `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${name}`, {
      metadata: { uid: restoreSourceOf(source)?.replaces, annotations },
    });
  }
  return undefined;
}

/** Whether the servers know `spec.objects` of a Restore, and the user may both begin and end its wait. */
export async function canHoldVolumes(client: JsonClient, namespace: string): Promise<boolean> {
  if (await serversLack(client, 'heldRestores')) return false;
  const attributes = { group: 'berth.dev', resource: 'restores', namespace };
  const answers = ['create', 'list', 'patch'].map((verb) => isAllowed(client, { verb, ...attributes }));
  return (await Promise.all(answers)).every(Boolean);
}

/** Asked separately, so that the denial of an admission policy or a quota stays an error. */
export function mayCreate(
  client: JsonClient,
  attributes: Readonly<Record<'group' | 'resource' | 'namespace', unknown>>,
): Promise<boolean> {
  return isAllowed(client, { verb: 'create', ...attributes });
}

async function isAllowed(client: JsonClient, resourceAttributes: object): Promise<boolean> {
  const { status } = await client.json<{ readonly status?: { readonly allowed?: boolean } }>({
    method: 'POST',
    path: '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews',
    body: { spec: { resourceAttributes } },
  });
  return status?.allowed === true;
}

function unlessUnavailable(error: unknown): undefined {
  if (error instanceof ApiFailure && (error.code === 403 || error.code === 404)) return undefined;
  throw error;
}

function isProgressing(restore: Restore): boolean {
  const isEnding = restore.metadata.deletionTimestamp !== undefined || restore.status?.phase === 'Aborting';
  return !isEnding && !isRestoreFinished(restore) && !isRestoreRetrying(restore);
}

function dataOf(claims: readonly RestoreClaim[]): string {
  const sources = claims.map(({ source }) => restoreSourceOf(source));
  return String(
    sources.map((source) => `${source?.replaces} ${source?.snapshot} ${JSON.stringify(source?.local)}`).toSorted(),
  );
}
