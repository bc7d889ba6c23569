import { ApiError, formatTime } from '@berth/api';
import type { FastifyInstance } from 'fastify';
import type { IdentityCache } from '../authn/identity-cache.ts';
import { stateOf } from '../http/request-state.ts';
import type { CaRotation, RotationStatus } from '../pki/ca-rotation.ts';
import type { ClusterTrust } from '../pki/cluster-trust.ts';
import { adminIdentity, groups, type Identity } from '../pki/identity.ts';

export interface CaRoutesOptions {
  readonly rotation: CaRotation;
  readonly trust: Pick<ClusterTrust, 'next'>;
  readonly identityCache: IdentityCache;
  /** The names of all Node objects. */
  nodes(): readonly string[];
  /** Whether there are pods, which may hold service account tokens. */
  hasPods(): boolean;
  wallMs(): number;
}

/** The routes for `berth ca` and for key exchange between servers during a CA rotation. */
export function caRoutes(app: FastifyInstance, options: CaRoutesOptions): void {
  const { rotation, trust } = options;

  app.get('/berth/v1/authority', async () => {
    const status = await rotation.status();
    if (status === undefined) return { phase: 'ended', waitingFor: [], dependents: noDependents };
    const tokensUntil = formerTokensUntil(status, options);
    const { next, phase, startedMs, waitingFor } = status;
    const dependents = phase === 'ended' ? noDependents : dependentsOf(next, options);
    return { phase, next, startedAt: formatTime(startedMs), waitingFor, dependents, ...tokensUntil };
  });

  app.post('/berth/v1/authority/begin', async () => {
    await rotation.begin();
    return done;
  });

  app.post<{ Querystring: { abandon?: string } }>('/berth/v1/authority/end', async ({ query }) => {
    const status = await rotation.status();
    const { administrators, nodes, users } = dependentsOf(status?.next ?? '', options);
    const { tokensUntil } = status === undefined ? {} : formerTokensUntil(status, options);
    const left = [
      ...nodes.map((name) => `node ${name}`),
      ...administrators.map((name) => `administrator ${name}`),
      ...users.map((name) => `user ${name}`),
      ...(tokensUntil === undefined ? [] : [`pods that have not reloaded their token (until ${tokensUntil})`]),
    ];
    if (status?.phase === 'overlapping' && left.length > 0 && query.abandon !== 'true')
      throw new ApiError('Conflict', `these clients still use the old CA and would lose access: ${left.join(', ')}`);
    await rotation.end();
    return done;
  });

  app.get('/berth/v1/authority/next', async (request) => {
    if (stateOf(request).requester?.groups.includes(groups.servers) !== true)
      throw new ApiError('Forbidden', 'only servers may read the key of the CA');
    if (trust.next === undefined) throw new ApiError('NotFound', 'this server has no pending new CA');
    const { certificate, privateKey } = trust.next;
    return { certificate, privateKey };
  });
}

const done = { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success' } as const;

/** All known client libraries reload their token file within ten minutes. */
const tokenReadingMs = 600_000;

/** Until when pods may still use a token of the old CA, although their token file has been updated. */
function formerTokensUntil(
  { overlappingMs = 0, phase }: RotationStatus,
  { hasPods, wallMs }: CaRoutesOptions,
): { readonly tokensUntil?: string } {
  const untilMs = overlappingMs + tokenReadingMs;
  return phase === 'overlapping' && untilMs > wallMs() && hasPods() ? { tokensUntil: formatTime(untilMs) } : {};
}

/** The names of the clients that have no certificate from the new CA yet. */
type Dependents = Readonly<Record<'nodes' | 'administrators' | 'users', readonly string[]>>;

const noDependents: Dependents = { nodes: [], administrators: [], users: [] };

/** The servers' own kubeconfigs are excluded, because servers renew them. */
function dependentsOf(next: string, { identityCache, nodes, wallMs }: CaRoutesOptions): Dependents {
  const depends = (kind: Identity['kind']) => (name: string) => {
    const { record, revocation } = identityCache.entry({ kind, name });
    return (
      revocation === undefined && record?.issuer !== next && (record?.endsMs ?? Number.POSITIVE_INFINITY) > wallMs()
    );
  };
  const isPerson = (name: string): boolean => !name.startsWith(`${adminIdentity.name}@`);
  return {
    // A node that has just joined or has not started yet has no Node object.
    nodes: [...new Set([...nodes(), ...identityCache.names('node')])].filter(depends('node')).toSorted(),
    administrators: identityCache.names('admin').filter(isPerson).filter(depends('admin')).toSorted(),
    users: identityCache.names('user').filter(depends('user')).toSorted(),
  };
}
