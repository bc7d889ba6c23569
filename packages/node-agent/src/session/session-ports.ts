import type { agentV1, RpcNetwork } from '@berth/wire';
import type { World } from '@berth/world';
import type { NodeIdentity } from '../identity/node-identity.ts';
import type { Log } from '../logging/log.ts';
import type { KnownServers } from './known-servers.ts';
import type { NodeEpoch } from './node-epoch.ts';
import type { ReportQueue } from './report-queue.ts';
import type { ServerPayload, ServerSession } from './server-session.ts';

export interface SessionClientOptions {
  readonly identity: () => NodeIdentity;
  readonly epoch: NodeEpoch;
  readonly servers: Pick<KnownServers, 'list' | 'learn'>;
  /** Called with the address of each attempt that has failed. */
  readonly onFailure?: (address: string) => void;
  /** Default: gRPC over TCP. */
  readonly rpc?: RpcNetwork;
  readonly world: World;
  readonly log: Log;
  readonly reports: ReportQueue;
}

export interface SessionHandlers {
  readonly hello: () => agentV1.Hello;
  /** Called when a session begins. The messages from here to `synced` are the full state. */
  readonly onWelcome: (welcome: agentV1.Welcome) => void;
  readonly onMessage: (payload: ServerPayload, session: ServerSession) => void;
  /** Called when the session's server becomes impaired, and when it recovers. */
  readonly onImpairment?: () => void;
  /** Called when every known server has failed. */
  readonly onUnreachable: () => void;
  /** Called with the new CA bundle in PEM. Its first CA signs node certificates. */
  readonly onCaBundle: (authorities: string) => void;
  /**
   * Called when this node was removed from the cluster and must stop its pods. Called once until a server accepts it
   * again.
   */
  readonly onRemoved: (reason: string) => void;
  /** An older agent has the identity of this node. Called once: this process never gets a session again. */
  readonly onDuplicate?: () => void;
}
