import { ApiError, formatTime } from '@berth/api';
import type { Clock } from '@berth/world';
import type { FastifyInstance } from 'fastify';
import type { IdentityCache } from '../authn/identity-cache.ts';
import type { IdentityEntry } from '../authn/identity-records.ts';
import type { IdentityRegistrar } from '../authn/identity-registrar.ts';
import type { CertificateAuthority } from '../pki/certificate-authority.ts';
import { adminIdentity, hasPrivilegedGroup, type Identity, nameError } from '../pki/identity.ts';
import { publicKeyHash, publicKeyOfRequest } from '../pki/x509.ts';
import type { Parsed } from './join-messages.ts';

export interface UserRoutesOptions {
  issuer(): CertificateAuthority;
  readonly identityCache: IdentityCache;
  readonly registrar: IdentityRegistrar;
  readonly clock: Clock;
}

/** The allowed lifetime of the certificate in a user's kubeconfig. */
const ttlSecondsRange = { default: 7_776_000, min: 60, max: 31_536_000 } as const;
const userNameLengthMax = 64;
const groupsMax = 32;

type UserType = 'admin' | 'user';

/** The types of certificate users. Administrators may do everything, and users what RBAC allows. */
const userTypes: Readonly<Record<UserType, { readonly path: string; readonly label: string }>> = {
  admin: { path: 'admins', label: 'administrator' },
  user: { path: 'users', label: 'user' },
};

/** The routes for `berth admin` and `berth user`. They must be registered behind authorization. */
export function userRoutes(app: FastifyInstance, options: UserRoutesOptions): void {
  for (const kind of ['admin', 'user'] as const) routesOf(app, kind, options);
}

function routesOf(
  app: FastifyInstance,
  kind: UserType,
  { clock, issuer, identityCache, registrar }: UserRoutesOptions,
): void {
  const { label, path } = userTypes[kind];

  app.get(`/berth/v1/${path}`, async () => ({
    items: identityCache
      .names(kind)
      .toSorted()
      .map((name) => printed(name, identityCache.entry({ kind, name }), clock.wallMs())),
  }));

  app.post(`/berth/v1/${path}`, async (request, reply) => {
    const parsed = parseNewUser(kind, request.body);
    if ('error' in parsed) throw new ApiError('BadRequest', parsed.error);
    const { certificateRequest, identity, ttlSeconds } = parsed.value;
    const key = await publicKeyOfRequest(certificateRequest).catch((error: Error) => {
      throw new ApiError('BadRequest', `certificateRequest: ${error.message}`);
    });
    const endsMs = clock.wallMs() + ttlSeconds * 1000;
    const ca = issuer();
    const certificate = await ca.issue(identity, key, [], ttlSeconds * 1000);
    await registrar.enter(identity, publicKeyHash(key), endsMs);
    void reply.code(201);
    const { name } = identity;
    return { name, certificate, caCertificate: ca.trusted, expiresAt: formatTime(endsMs) };
  });

  app.delete<{ Params: { name: string } }>(`/berth/v1/${path}/:name`, async ({ params: { name } }) => {
    const identity: Identity = { kind, name };
    const { record, revocation } = identityCache.entry(identity);
    if (record === undefined && revocation === undefined && name !== adminIdentity.name)
      throw new ApiError(
        'NotFound',
        `there is no ${label} ${JSON.stringify(name)}: run "berth ${kind} list" to see the names`,
      );
    await registrar.revoke(identity);
    return { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success', details: { name, kind: path } };
  });
}

function printed(name: string, { record, revocation }: IdentityEntry, nowMs: number): Readonly<Record<string, string>> {
  const isOver = record?.endsMs !== undefined && nowMs > record.endsMs;
  return {
    name,
    state: revocation !== undefined ? 'revoked' : isOver ? 'expired' : 'valid',
    ...(record === undefined ? {} : { createdAt: formatTime(record.joinedMs) }),
    ...(record?.endsMs === undefined ? {} : { expiresAt: formatTime(record.endsMs) }),
    ...(revocation === undefined ? {} : { revokedAt: formatTime(revocation.struckMs) }),
  };
}

interface NewUser {
  readonly identity: Identity;
  readonly certificateRequest: string;
  readonly ttlSeconds: number;
}

function parseNewUser(kind: UserType, body: unknown): Parsed<NewUser> {
  if (typeof body !== 'object' || body === null) return { error: 'the body must be a JSON object' };
  const fields = body as Readonly<Record<string, unknown>>;
  const { certificateRequest, groups = [], name, ttlSeconds = ttlSecondsRange.default } = fields;
  if (typeof name !== 'string') return { error: `name: must be a string, got ${JSON.stringify(name)}` };
  const error = kind === 'admin' ? adminNameError(name) : userNameError(name);
  if (error !== undefined) return { error };
  if (!isTextList(groups) || groups.length > groupsMax || (kind === 'admin' && groups.length > 0))
    return { error: `groups: must be a list of at most ${groupsMax} strings, and is allowed only for users` };
  if (hasPrivilegedGroup(groups))
    return { error: `groups: ${groups.join(', ')} includes a privileged group, which a user cannot have` };
  if (typeof certificateRequest !== 'string') return { error: 'certificateRequest: must be a string' };
  const { max, min } = ttlSecondsRange;
  if (!Number.isInteger(ttlSeconds) || Number(ttlSeconds) < min || Number(ttlSeconds) > max)
    return { error: `ttlSeconds: must be an integer from ${min} to ${max}, got ${JSON.stringify(ttlSeconds)}` };
  const identity: Identity = kind === 'admin' ? { kind, name } : { kind, name, groups };
  return { value: { identity, certificateRequest, ttlSeconds: Number(ttlSeconds) } };
}

function adminNameError(name: string): string | undefined {
  if (name === adminIdentity.name)
    return `name: ${name} is reserved for the kubeconfigs of the servers: choose another name`;
  return nameError(name);
}

/** Names from other systems, such as email addresses, are allowed. */
function userNameError(name: string): string | undefined {
  if (/^[\x21-\x7e]+$/.test(name) && name.length <= userNameLengthMax && !name.startsWith('system:')) return undefined;
  return `name: must be 1 to ${userNameLengthMax} visible ASCII characters without spaces, and must not begin with "system:", got ${JSON.stringify(name)}`;
}

function isTextList(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((text) => typeof text === 'string' && /^[\x21-\x7e]{1,64}$/.test(text));
}
