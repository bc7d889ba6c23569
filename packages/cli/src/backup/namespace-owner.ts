// What belongs to the administrator or to another team in the namespace that a backup is restored into.

import type { RoleBinding } from '@berth/api';
import type { BackupContents, ComparedObject } from '@berth/api/backup';
import { noneIfForbidden } from '@berth/api/basics';
import type { ApiClient } from '../client/api-client.ts';

/** Rejects if the saved namespace was deleted, and its successor has other users. Each team would get the other's data. */
export async function checkSameTeam(
  client: ApiClient,
  { namespace, objects }: BackupContents,
  { metadata: { name, uid } }: ComparedObject,
): Promise<void> {
  if (namespace.metadata.uid === uid) return;
  const path = `/apis/rbac.authorization.k8s.io/v1/namespaces/${name}/rolebindings`;
  const present = await client
    .json<{ readonly items: readonly RoleBinding[] }>({ path })
    .then(({ items }) => items, noneIfForbidden);
  const saved = objects.filter(({ kind }) => kind === 'RoleBinding') as RoleBinding[];
  const [added] = subjectsOf(present).difference(subjectsOf(saved));
  if (added !== undefined)
    throw new Error(
      `nothing was changed, because the backup is of an earlier namespace named ${name}, and ${added} has a role only in the present one. Pass --into with a new name and --no-isolate, or --into ${name} if both belong to one team`,
    );
}

function subjectsOf(bindings: readonly RoleBinding[]): ReadonlySet<string> {
  return new Set(
    bindings
      .flatMap(({ subjects = [] }) => subjects)
      .map(({ kind, name, namespace }) => `${kind} ${namespace ? `${namespace}/` : ''}${name}`),
  );
}
