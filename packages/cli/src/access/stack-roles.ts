import type { ApiObject } from '@berth/api';
import { found } from '@berth/client';
import { stackBindingPrefix } from '../client/access-value.ts';
import type { ApiClient } from '../client/api-client.ts';

export type StackRole = 'edit' | 'view';

interface Binding extends ApiObject {
  readonly roleRef: { readonly name: string };
}

const apiGroup = 'rbac.authorization.k8s.io';
const bindingName = (user: string): string => stackBindingPrefix + user;
const bindingsPath = (namespace: string): string => `/apis/${apiGroup}/v1/namespaces/${namespace}/rolebindings`;

/**
 * Makes `roles`, by namespace, the only ones that `berth user add` has given to the user. Other bindings stay. Returns
 * the namespaces in which the user has lost the role.
 */
export async function setStackRoles(
  client: ApiClient,
  user: string,
  roles: ReadonlyMap<string, StackRole>,
): Promise<readonly string[]> {
  const name = bindingName(user);
  // A field selector would need escapes for some user names.
  const { items } = await client.json<{ readonly items: readonly Binding[] }>({
    path: `/apis/${apiGroup}/v1/rolebindings`,
  });
  const own = items.filter(({ metadata }) => metadata.name === name);
  const present = new Map(own.map(({ metadata, roleRef }) => [metadata.namespace ?? '', roleRef.name]));
  // The role of a binding cannot be changed.
  for (const [namespace, role] of present)
    if (roles.get(namespace) !== role)
      await client.json({ method: 'DELETE', path: `${bindingsPath(namespace)}/${encodeURIComponent(name)}` });
  for (const [namespace, role] of roles) {
    if (present.get(namespace) === role) continue;
    const roleRef = { apiGroup, kind: 'ClusterRole', name: role };
    const body = { metadata: { name }, roleRef, subjects: [{ apiGroup, kind: 'User', name: user }] };
    await client.json({ method: 'POST', path: bindingsPath(namespace), body });
  }
  return [...present.keys()].filter((namespace) => !roles.has(namespace));
}

/** The user cannot create it. Without the stack's label, `berth stack rm` keeps it, and with it the user's role. */
export async function ensureNamespace(client: ApiClient, name: string): Promise<boolean> {
  if ((await found(client, `/api/v1/namespaces/${name}`)) !== undefined) return false;
  await client.json({ method: 'POST', path: '/api/v1/namespaces', body: { metadata: { name } } });
  return true;
}
