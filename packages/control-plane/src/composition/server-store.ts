import { join } from 'node:path';
import type { RestrictedServers, Store } from '@berth/store';
import type { ConsensusGroup } from '../cluster/member-routes.ts';
import type { StoreFaults } from '../health/server-checks.ts';
import type { Membership, ServerAddresses } from '../security/join-messages.ts';
import type { ServerGround } from './server-ground.ts';

/** The key space of one server, and what the engine behind it can do for the cluster. */
export interface ServerStore {
  readonly store: Store;
  /** Of this server in the consensus group. */
  readonly memberId: string;
  /**
   * Adds a server that joins to the consensus group; the same directory gets the same answer again. Undefined when the
   * engine has no members (etcd).
   */
  addMember(name: string, addresses: ServerAddresses): Promise<Membership | undefined>;
  /** Keeps servers that were shut out from the consensus group; absent when the engine has no members (etcd). */
  restrictServers?(servers: RestrictedServers): void;
  /** For operators; undefined when the engine has no members (etcd). */
  readonly group?: ConsensusGroup;
  /** Faults of this server's own copy of the store; absent when it has none (etcd). */
  readonly faults?: () => StoreFaults;
  /** Hands the leadership to another server, if this one has it; never rejects, never takes long. */
  abdicate(): Promise<void>;
}

/** Opens the engine that the options name. Whoever asks for the store closes it. */
export type OpenServerStore = (ground: ServerGround) => Promise<ServerStore>;

/** Where the embedded engine keeps its log and state. */
export function storeFolder(dataDir: string): string {
  return join(dataDir, 'store');
}
