// The error message for a user whose role does not allow an operation that the cluster carries out.
import { type JsonClient, shellWord } from '@berth/api';
import { noneIfForbidden } from '@berth/api/basics';
import { found } from './object-lookup.ts';

/** To start, follow, cancel and remove an operation. */
const verbs = 'create,get,list,watch,patch,delete';

export async function userName({ client }: { readonly client: JsonClient }): Promise<string | undefined> {
  const { status } = await client.json<{ readonly status?: { readonly userInfo?: { readonly username?: string } } }>({
    method: 'POST',
    path: '/apis/authentication.k8s.io/v1/selfsubjectreviews',
    body: { apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' },
  });
  return status?.userInfo?.username;
}

/** Names the command that grants one of Berth's resources to this user, or the role `edit` if that alone is too little. */
export async function roleRemedy(
  client: JsonClient,
  namespace: string,
  plural: 'restores' | 'stackreleases',
  { needsEdit }: { readonly needsEdit?: boolean } = {},
): Promise<string> {
  const [user = 'USER', existing] = await Promise.all([
    userName({ client }),
    found(client, `/api/v1/namespaces/${encodeURIComponent(namespace)}`).catch(noneIfForbidden),
  ]);
  // Each user has a role of their own, because the command would fail if its role existed.
  const name = `${needsEdit ? 'edit' : plural}-${user.replaceAll(/[^\w.@:-]/g, '-')}`;
  const place = shellWord(namespace);
  const commands = [
    existing === undefined && `kubectl create namespace ${place}`,
    !needsEdit && `kubectl create role ${name} --verb=${verbs} --resource=${plural}.berth.dev -n ${place}`,
    `kubectl create rolebinding ${name} ${needsEdit ? '--clusterrole=edit' : `--role=${name}`} --user=${shellWord(user)} -n ${place}`,
  ];
  return `you lack permissions on ${plural}.berth.dev in the namespace ${namespace}. Ask an administrator to run "${commands.filter(Boolean).join(' && ')}"`;
}
