import type { IncomingHttpHeaders } from 'node:http';
import {
  type AccessedResource,
  accessDenied,
  badRequest,
  checkDomainPrefixedPath,
  serviceAccountGroups,
} from '@berth/api';
import type { Requester } from '@berth/registry';
import type { Authorize } from '../authz/access.ts';
import { isSuperuser } from '../authz/authorization.ts';
import { fromHeaderValue } from '../http/header-text.ts';

const prefix = 'impersonate-';
const extraPrefix = `${prefix}extra-`;
const authenticationGroup = 'authentication.k8s.io';
const authenticated = 'system:authenticated';
const unauthenticated = 'system:unauthenticated';
const serviceAccountPattern = /^system:serviceaccount:([^:]+):([^:]+)$/;

/** The identity in the `Impersonate-*` headers, as `kubectl --as` sends them. */
interface ImpersonationRequest {
  readonly user: string;
  readonly groups: readonly string[];
  readonly uid: string | undefined;
  readonly extra: Readonly<Record<string, readonly string[]>>;
}

/**
 * Returns the effective requester. A user who may `impersonate` everything that the headers name acts as that identity,
 * without their own permissions. With `impersonate:MODE` instead, the identity gets a constraint.
 * Throws an `ApiError` otherwise.
 */
export async function impersonated(
  authorize: Authorize,
  requester: Requester,
  headers: IncomingHttpHeaders,
): Promise<Requester> {
  const requested = impersonationOf(headers);
  if (requested === undefined) return requester;
  const denied = await firstDenied(authorize, requester, 'impersonate', requiredResources(requested, ''));
  const constraint = denied && (await constraintOf(authorize, requester, requested));
  if (denied !== undefined && constraint === undefined) {
    const { group, name = '', namespace, plural, subresource } = denied;
    throw accessDenied({
      user: requester.user,
      verb: 'impersonate',
      resource: { group, resource: plural },
      name,
      ...(subresource === undefined ? {} : { subresource }),
      ...(namespace === undefined ? {} : { namespace }),
    });
  }
  const { extra, uid, user } = requested;
  const account = serviceAccountPattern.exec(user);
  const own =
    requested.groups.length > 0 || account === null ? requested.groups : serviceAccountGroups(account[1] ?? '');
  return {
    user,
    groups: withAuthenticationGroup(user, own),
    ...(uid === undefined ? {} : { uid }),
    ...(Object.keys(extra).length === 0 ? {} : { extra }),
    ...(constraint && { constraint }),
  };
}

async function firstDenied(
  authorize: Authorize,
  requester: Requester,
  verb: string,
  resources: readonly AccessedResource[],
): Promise<AccessedResource | undefined> {
  for (const resource of resources)
    if (!(await authorize(requester, { verb, path: '', resource })).allowed) return resource;
  return undefined;
}

/** Undefined unless the user may take the identity in constrained impersonation. */
async function constraintOf(
  authorize: Authorize,
  impersonator: Requester,
  requested: ImpersonationRequest,
): Promise<Requester['constraint']> {
  const resources = requiredResources(requested, authenticationGroup);
  const mode = serviceAccountPattern.test(requested.user) ? 'serviceaccount' : 'user-info';
  // Nodes have no access to the API, and superusers bypass more than authorization.
  if (requested.user.startsWith('system:node:') || isSuperuser({ user: requested.user, groups: requested.groups }))
    return undefined;
  if (mode === 'serviceaccount' && resources.length > 1) return undefined;
  if (resources.some(({ name }) => name === '') || Object.keys(requested.extra).some(checkDomainPrefixedPath))
    return undefined;
  const denied = await firstDenied(authorize, impersonator, `impersonate:${mode}`, resources);
  return denied === undefined ? { impersonator, mode } : undefined;
}

/** Adds `system:authenticated`, or `system:unauthenticated` for `--as system:anonymous`. */
function withAuthenticationGroup(user: string, groups: readonly string[]): readonly string[] {
  const group = user === 'system:anonymous' || groups.includes(unauthenticated) ? unauthenticated : authenticated;
  return groups.includes(group) ? groups : [...groups, group];
}

/** The resources on which the verb is required. `apiGroup` is that of users, groups and service accounts. */
function requiredResources(
  { extra, groups, uid, user }: ImpersonationRequest,
  apiGroup: string,
): readonly AccessedResource[] {
  const [, namespace, name] = serviceAccountPattern.exec(user) ?? [];
  const core = { group: apiGroup, version: 'v1' } as const;
  const other = { group: authenticationGroup, version: 'v1' } as const;
  return [
    namespace === undefined || name === undefined
      ? { ...core, plural: 'users', name: user }
      : { ...core, plural: 'serviceaccounts', namespace, name },
    ...groups.map((group) => ({ ...core, plural: 'groups', name: group })),
    ...(uid === undefined ? [] : [{ ...other, plural: 'uids', name: uid }]),
    ...Object.entries(extra).flatMap(([key, values]) =>
      values.map((value) => ({ ...other, plural: 'userextras', subresource: key, name: value })),
    ),
  ];
}

function impersonationOf(headers: IncomingHttpHeaders): ImpersonationRequest | undefined {
  const names = Object.keys(headers).filter((name) => name.startsWith(prefix));
  if (names.length === 0) return undefined;
  const values = (name: string): readonly string[] => valuesOf(headers[name]);
  const [user = ''] = values(`${prefix}user`);
  if (user === '') throw badRequest(`requested ${names.join(', ')} without impersonating a user`);
  const extras = names.filter((name) => name.startsWith(extraPrefix));
  return {
    user,
    groups: values(`${prefix}group`),
    uid: values(`${prefix}uid`)[0],
    extra: Object.fromEntries(extras.map((name) => [keyOf(name), values(name)])),
  };
}

/** Node joins repeated headers into one comma-separated value. */
function valuesOf(header: string | readonly string[] | undefined): readonly string[] {
  return [header ?? []].flat().flatMap((text) => fromHeaderValue(text).split(', '));
}

function keyOf(name: string): string {
  const key = name.slice(extraPrefix.length);
  try {
    return decodeURIComponent(key);
  } catch {
    return key;
  }
}
