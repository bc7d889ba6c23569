import type { IncomingHttpHeaders } from 'node:http';
import { type AccessedResource, accessDenied, badRequest, serviceAccountGroups } from '@berth/api';
import type { Requester } from '@berth/registry';
import type { Authorize } from '../authz/access.ts';
import { fromHeaderValue } from '../http/header-text.ts';

const prefix = 'impersonate-';
const extraPrefix = `${prefix}extra-`;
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
 * without their own permissions. Throws an `ApiError` otherwise.
 */
export async function impersonated(
  authorize: Authorize,
  requester: Requester,
  headers: IncomingHttpHeaders,
): Promise<Requester> {
  const requested = impersonationOf(headers);
  if (requested === undefined) return requester;
  for (const resource of requiredResources(requested)) {
    if ((await authorize(requester, { verb: 'impersonate', path: '', resource })).allowed) continue;
    const { group, name = '', namespace, plural, subresource } = resource;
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
  };
}

/** Adds `system:authenticated`, or `system:unauthenticated` for `--as system:anonymous`. */
function withAuthenticationGroup(user: string, groups: readonly string[]): readonly string[] {
  const group = user === 'system:anonymous' || groups.includes(unauthenticated) ? unauthenticated : authenticated;
  return groups.includes(group) ? groups : [...groups, group];
}

/** The resources on which the `impersonate` verb is required. */
function requiredResources({ extra, groups, uid, user }: ImpersonationRequest): readonly AccessedResource[] {
  const [, namespace, name] = serviceAccountPattern.exec(user) ?? [];
  const core = { group: '', version: 'v1' } as const;
  const other = { group: 'authentication.k8s.io', version: 'v1' } as const;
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
