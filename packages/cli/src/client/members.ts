import type { ApiClient } from './api-client.ts';

/** A Raft member as returned by `GET /berth/v1/members`. */
export interface MemberEntry {
  readonly memberId: string;
  readonly name: string;
  readonly role: 'voter' | 'learner';
  readonly leader: boolean;
  /** Why the queried server cannot reach this member. */
  readonly unreachable?: string;
  readonly zone: string;
  /** Absent or empty for earlier releases. */
  readonly version?: string;
  /** `host:port`. */
  readonly apiAddress: string;
  readonly publicApiAddress?: string;
  readonly peerAddress: string;
  /** Empty if the member has never started. */
  readonly dataDir: string;
  /** The last log index replicated to this member. Only the leader reports it. */
  readonly matchIndex?: number;
}

export interface MemberList {
  readonly servedBy: string;
  /** The log state of the queried server. Absent in the first second after it starts. */
  readonly log?: {
    readonly term: number;
    readonly lastTerm: number;
    readonly lastIndex: number;
    readonly commitIndex: number;
    readonly quarantined: boolean;
  };
  readonly items: readonly MemberEntry[];
}

export function readMembers(client: ApiClient, signal?: AbortSignal): Promise<MemberList> {
  return client.json<MemberList>({ path: '/berth/v1/members', ...(signal === undefined ? {} : { signal }) });
}
