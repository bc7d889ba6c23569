import { join } from 'node:path';
import type { RestrictedServers, Store } from '@berth/store';
import type { ConsensusGroup } from '../cluster/member-routes.ts';
import type { StoreFaults } from '../health/server-checks.ts';
import type { Membership, ServerAddresses } from '../join/join-messages.ts';
import type { ServerContext } from './server-context.ts';

/** The store of one server, and the cluster operations that its engine supports. */
export interface ServerStore {
  readonly store: Store;
  /** The Raft member id of this server. */
  readonly memberId: string;
  /**
   * Adds a joining server to the Raft group. Idempotent for the same store directory. Resolves to undefined with etcd.
   */
  addMember(name: string, addresses: ServerAddresses): Promise<Membership | undefined>;
  /** Blocks revoked servers from the Raft transport. Absent with etcd. */
  restrictServers?(servers: RestrictedServers): void;
  /** Administrative operations on the Raft group. Absent with etcd. */
  readonly group?: ConsensusGroup;
  /** Faults of this server's replica of the store. Absent with etcd. */
  readonly faults?: () => StoreFaults;
  /** Transfers leadership if this server is the leader. It never rejects and returns quickly. */
  abdicate(): Promise<void>;
  /** With etcd: lets any other server take the leadership. */
  readonly resign?: () => Promise<void>;
}

/** Opens the store engine that the options select. The caller closes the store. */
export type OpenServerStore = (context: ServerContext) => Promise<ServerStore>;

/** Where the embedded engine keeps its log and state. */
export function storeFolder(dataDir: string): string {
  return join(dataDir, 'store');
}
