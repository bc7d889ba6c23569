import { findMember, inspect, type RaftState } from '@berth/raft';
import type { consensusV1 } from '@berth/wire';
import {
  type AdminOutcome,
  type AdminRequest,
  decodeAdminOutcome,
  decodeAdminRequest,
  encodeAdminOutcome,
  encodeAdminRequest,
} from '../link/admin.ts';
import type { PeerTransport } from '../transport/peer-transport.ts';
import type { Administration } from './administration.ts';

/** Routes membership changes to the leader, whichever member received them. */
export class AdminRouting {
  readonly #groupId: string;
  readonly #state: RaftState;
  readonly #administration: Administration;

  constructor(groupId: string, state: RaftState, administration: Administration) {
    this.#groupId = groupId;
    this.#state = state;
    this.#administration = administration;
  }

  /** Executes the request locally on the leader, and otherwise forwards it to the leader. */
  async route(request: AdminRequest, transport: PeerTransport): Promise<AdminOutcome> {
    const { role, leader, configuration } = inspect(this.#state);
    if (role === 'leader') return await this.#administration.execute(request);
    const member = leader === undefined ? undefined : findMember(configuration, leader);
    if (member === undefined) return noLeader('this member knows of no leader');
    try {
      const response = await transport.administer(member.address, encodeAdminRequest(this.#groupId, request));
      return decodeAdminOutcome(response, this.#groupId);
    } catch (error) {
      return unavailable(`the leader did not respond: ${String(error)}`);
    }
  }

  /** Handles a request forwarded by a member that considers this one the leader. */
  async handleForwarded(request: consensusV1.AdministerRequest): Promise<consensusV1.AdministerResponse> {
    const change = decodeAdminRequest(request);
    if (request.groupId !== this.#groupId || change === undefined)
      return encodeAdminOutcome({ kind: 'refused', reason: 'invalid', message: 'the request is not for this cluster' });
    if (inspect(this.#state).role !== 'leader') return encodeAdminOutcome(noLeader('this member is not the leader'));
    return encodeAdminOutcome(await this.#administration.execute(change));
  }
}

/** Nothing was changed, so a retry is safe. */
function noLeader(message: string): AdminOutcome {
  return { kind: 'refused', reason: 'no-leader', message };
}

function unavailable(message: string): AdminOutcome {
  return { kind: 'refused', reason: 'unavailable', message };
}
