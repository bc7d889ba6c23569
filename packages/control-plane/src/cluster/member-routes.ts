import { ApiError } from '@berth/api';
import { toApiError } from '@berth/registry';
import { type EmbeddedStore, type MemberAddress, type MemberStatus, type Store, StoreError } from '@berth/store';
import type { FastifyInstance } from 'fastify';
import type { IdentityCache } from '../authn/identity-cache.ts';
import { serversOwnAdmin } from '../authn/identity-records.ts';
import type { IdentityRegistrar } from '../authn/identity-registrar.ts';
import { stateOf } from '../http/request-state.ts';
import { readServerRecords, type ServerRecord } from './server-records.ts';

/** The Raft group of the embedded store, with the operations that administrators need. */
export type ConsensusGroup = Pick<EmbeddedStore, 'members' | 'metrics' | 'range' | 'snapshot' | 'status'>;

export interface MemberRoutesOptions {
  /** Undefined when the engine has no members of its own (etcd). */
  readonly group: ConsensusGroup | undefined;
  readonly store: Pick<Store, 'range'>;
  readonly self: MemberAddress;
  readonly identityCache: IdentityCache;
  readonly registrar: IdentityRegistrar;
}

const actions = ['promote', 'demote', 'remove', 'transfer'] as const;
type MemberAction = (typeof actions)[number];

/**
 * The routes for `berth member` and `berth recover`. Reads work without a quorum: each server reports its own log
 * position, which must be compared after a majority is lost.
 */
export function memberRoutes(
  app: FastifyInstance,
  { group, identityCache, registrar, self, store }: MemberRoutesOptions,
): void {
  app.get('/berth/v1/members', async () => {
    const known = groupOf(group);
    const records = new Map((await readServerRecords(store)).map((record) => [record.name, record]));
    const status = known.metrics().core?.status;
    const matches = new Map(status?.peers.map(({ id, match }) => [String(id), Number(match)]));
    return {
      servedBy: self.name,
      ...(status === undefined ? {} : { log: ownLog(status) }),
      items: known.members.list().map((member) => ({
        ...member,
        zone: records.get(member.name)?.zone ?? '',
        version: records.get(member.name)?.build?.version ?? '',
        dataDir: records.get(member.name)?.dataDir ?? '',
        ...(matches.has(member.memberId) ? { matchIndex: matches.get(member.memberId) } : {}),
      })),
    };
  });

  app.post<{ Params: { name: string; action: string } }>('/berth/v1/members/:name/:action', async (request) => {
    const { params } = request;
    const action = actionOf(params.action);
    if (action === 'remove' && stateOf(request).requester?.user === serversOwnAdmin(params.name).name)
      throw new ApiError('Conflict', ownKubeconfigMessage(params.name));
    const records = await readServerRecords(store);
    // With etcd there is no membership, so only a certificate makes a machine a server.
    const members = group === undefined && action === 'remove' ? undefined : groupOf(group).members;
    if (
      action === 'remove' &&
      isKnownNonMember(params.name, { identityCache, members: members?.list() ?? [], records })
    ) {
      if (params.name === self.name) throw new ApiError('Conflict', selfRemovalMessage(params.name));
      await revokeServer(params.name, registrar);
      return done(params.name);
    }
    if (members === undefined) throw unknownServer(params.name, records);
    const member = memberOf(members.list(), params.name);
    try {
      await members[action](member.memberId);
    } catch (error) {
      if (error instanceof StoreError && error.code === 'invalid')
        throw new ApiError('Conflict', `${action} ${member.name}: ${error.message}; nothing was changed`);
      throw toApiError(error, 'write');
    }
    // Two members share a name if a lost server was replaced before it was removed.
    const isNameInUse = members
      .list()
      .some(({ memberId, name }) => name === member.name && memberId !== member.memberId);
    if (action === 'remove' && !isNameInUse) await revokeServer(member.name, registrar);
    return done(member.name);
  });
}

function done(name: string): object {
  return { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success', details: { name, kind: 'members' } };
}

/**
 * Whether a known server is not a member. It was removed without revocation (by an older version or an interrupted
 * removal), or the cluster uses etcd.
 */
function isKnownNonMember(
  name: string,
  {
    identityCache,
    members,
    records,
  }: { identityCache: IdentityCache; members: readonly MemberStatus[]; records: readonly ServerRecord[] },
): boolean {
  const { record, revocation } = identityCache.entry({ kind: 'server', name });
  const isKnown = record !== undefined || revocation !== undefined || records.some((each) => each.name === name);
  return isKnown && !members.some((member) => member.name === name);
}

/** Revokes the server's certificate and the admin kubeconfig on its disk. */
async function revokeServer(name: string, registrar: IdentityRegistrar): Promise<void> {
  await registrar.revoke({ kind: 'server', name });
  await registrar.revoke(serversOwnAdmin(name));
}

function ownKubeconfigMessage(name: string): string {
  return `remove ${name}: the request uses the kubeconfig of ${name}, which the removal would revoke; use the kubeconfig of another server or your own ("berth admin add"); nothing was changed`;
}

function selfRemovalMessage(name: string): string {
  return `remove ${name}: a server cannot remove itself; send the request to another server (berth --server); nothing was changed`;
}

function unknownServer(name: string, records: readonly ServerRecord[]): ApiError {
  const names = records.map((record) => record.name).join(', ');
  return new ApiError('NotFound', `there is no server ${JSON.stringify(name)}: the servers are ${names}`);
}

function ownLog({ term, lastTerm, lastIndex, commitIndex, quarantinedUpTo }: OwnLogStatus): object {
  return {
    term: Number(term),
    lastTerm: Number(lastTerm),
    lastIndex: Number(lastIndex),
    commitIndex: Number(commitIndex),
    quarantined: quarantinedUpTo !== undefined,
  };
}

type OwnLogStatus = Pick<
  NonNullable<ReturnType<EmbeddedStore['metrics']>['core']>['status'],
  'term' | 'lastTerm' | 'lastIndex' | 'commitIndex' | 'quarantinedUpTo'
>;

export function groupOf(group: ConsensusGroup | undefined): ConsensusGroup {
  if (group !== undefined) return group;
  throw new ApiError(
    'NotImplemented',
    'this cluster stores its state in etcd: use etcdctl to manage members and snapshots',
  );
}

function actionOf(text: string): MemberAction {
  const action = actions.find((candidate) => candidate === text);
  if (action !== undefined) return action;
  throw new ApiError(
    'NotFound',
    `unknown member action ${JSON.stringify(text)}: the actions are ${actions.join(', ')}`,
  );
}

/** Finds a member by name or by id, because two members can briefly have the same name. */
function memberOf(members: readonly MemberStatus[], wanted: string): MemberStatus {
  const found = members.find(({ name }) => name === wanted) ?? members.find(({ memberId }) => memberId === wanted);
  if (found !== undefined) return found;
  const names = members.map(({ name }) => name).join(', ');
  throw new ApiError('NotFound', `there is no member ${JSON.stringify(wanted)}: the members are ${names}`);
}
