import type { JsonClient } from '@berth/api';
import {
  isRestoreFinished,
  isRestoreRetrying,
  type Restore,
  type RestoreClaim,
  type RestoreObjects,
  restoreCommandOf,
  restoreSourceOf,
} from '@berth/api/backup';
import { roleRemedy } from '../role-remedy.ts';
import { restoreQuery } from './restore-client.ts';

export function restoresPath(namespace: string): string {
  return `/apis/berth.dev/v1/namespaces/${encodeURIComponent(namespace)}/restores`;
}

/** Throws if the user's role allows no Restore, and names the remedy. With `holds`, it must also allow to end its wait. */
export async function checkRestoreRole(
  client: JsonClient,
  namespace: string,
  { holds = false }: { readonly holds?: boolean } = {},
): Promise<void> {
  if (!(await (holds ? canHoldVolumes(client, namespace) : mayUseRestores(client, namespace, ['create', 'list']))))
    throw new Error(await roleRemedy(client, namespace, 'restores'));
}

/** Starts to replace the data of bound claims, unless the same restore is running. */
export async function requestRestore(
  client: JsonClient,
  namespace: string,
  claims: readonly RestoreClaim[],
  objects?: RestoreObjects,
): Promise<Restore> {
  await checkRestoreRole(client, namespace);
  const path = restoresPath(namespace);
  const listed = await client.json<{ readonly items: readonly Restore[] }>({ path });
  const commandOf = (of: RestoreObjects | undefined) => of && restoreCommandOf(of, namespace);
  const running = listed.items.find(
    (each) =>
      isProgressing(each) &&
      dataOf(each.spec.claims) === dataOf(claims) &&
      commandOf(each.spec.objects) === commandOf(objects),
  );
  const body = { metadata: { generateName: 'restore-' }, spec: { claims, objects } };
  return running ?? (await client.json<Restore>({ method: 'POST', path, query: restoreQuery, body }));
}

/** Whether the user may both begin and end the wait of a Restore for its `spec.objects`. */
export async function canHoldVolumes(client: JsonClient, namespace: string): Promise<boolean> {
  return await mayUseRestores(client, namespace, ['create', 'list', 'patch']);
}

async function mayUseRestores(client: JsonClient, namespace: string, verbs: readonly string[]): Promise<boolean> {
  const answers = verbs.map((verb) => isAllowed(client, { verb, group: 'berth.dev', resource: 'restores', namespace }));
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
