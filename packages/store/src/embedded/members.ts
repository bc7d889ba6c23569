import type { AdminOutcome, AdminRequest } from '../link/admin.ts';
import { encodeAddress, type MemberRecord } from '../member-record.ts';
import type { MemberAddress } from '../store.ts';
import { StoreError } from '../store-error.ts';
import type { ClusterView } from './cluster-view.ts';

/** A server that asks to join the cluster. */
export interface NewMember extends Omit<MemberAddress, 'memberId'> {
  /** The UUID of its data directory, see `dataDirectoryId`. */
  readonly directory: string;
  /** False for a permanent learner. Default true. */
  readonly promote?: boolean;
}

/** The identity that a new server needs to open its store. */
export interface Admission {
  readonly clusterId: string;
  readonly groupId: string;
  readonly memberId: number;
}

export interface MemberStatus extends MemberAddress {
  readonly role: 'voter' | 'learner';
  readonly leader: boolean;
  /** Why this server cannot reach the member. Undefined if it is reachable or is this server. */
  readonly unreachable: string | undefined;
}

/**
 * Cluster membership. The leader executes changes, whichever server receives them, and they resolve when committed.
 * They fail with `invalid` if they make no sense or would lose the quorum, and with `unavailable` if no leader is
 * reachable or the outcome is unknown.
 */
export interface Members {
  list(): readonly MemberStatus[];
  /** Adds a learner, which is promoted automatically once it has caught up. Idempotent for the same directory. */
  add(member: NewMember): Promise<Admission>;
  promote(memberId: string): Promise<void>;
  /** Makes the member a permanent learner. */
  demote(memberId: string): Promise<void>;
  remove(memberId: string): Promise<void>;
  /** Transfers leadership to this member. */
  transfer(memberId: string): Promise<void>;
  /** Changes the addresses of a member. */
  update(memberId: string, record: MemberRecord): Promise<void>;
}

export interface MembersPort {
  readonly clusterId: string;
  readonly view: ClusterView;
  ask(request: AdminRequest): Promise<AdminOutcome>;
}

/** Rejection reasons after which a retry may succeed. */
const transient: ReadonlySet<string> = new Set(['unavailable', 'no-leader', 'pending', 'timed-out', 'aborted']);

export function members(port: MembersPort): Members {
  const ask = async (request: AdminRequest): Promise<Extract<AdminOutcome, { kind: 'done' }>> => {
    const outcome = await port.ask(request);
    if (outcome.kind === 'done') return outcome;
    throw new StoreError(transient.has(outcome.reason) ? 'unavailable' : 'invalid', outcome.message);
  };
  return {
    list: () => list(port.view),
    async add({ directory, promote = true, ...addresses }) {
      const { member, groupId } = await ask({
        kind: 'add',
        directory,
        address: encodeAddress({ ...addresses, promote }),
      });
      return { clusterId: port.clusterId, groupId, memberId: member };
    },
    promote: async (memberId) => void (await ask({ kind: 'promote', member: numberOf(memberId) })),
    demote: async (memberId) => void (await ask({ kind: 'demote', member: numberOf(memberId) })),
    remove: async (memberId) => void (await ask({ kind: 'remove', member: numberOf(memberId) })),
    transfer: async (memberId) => void (await ask({ kind: 'transfer', to: numberOf(memberId) })),
    update: async (memberId, record) =>
      void (await ask({ kind: 'update', member: numberOf(memberId), address: encodeAddress(record) })),
  };
}

function list(view: ClusterView): readonly MemberStatus[] {
  return view.members.map((member) => ({
    ...member,
    leader: String(view.role.leader) === member.memberId,
    unreachable: view.unreachable.get(Number(member.memberId)),
  }));
}

function numberOf(memberId: string): number {
  const id = Number(memberId);
  if (!Number.isSafeInteger(id) || id < 1)
    throw new StoreError('invalid', `a member ID must be a positive integer, got "${memberId}"`);
  return id;
}
