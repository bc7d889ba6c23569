import type {
  Configuration,
  LogBase,
  Notice,
  ProposalId,
  ProposalRejection,
  RaftStatus,
  ReadFailure,
  RoleKind,
  SnapshotMeta,
} from '@berth/raft';
import type { PeerTls, RestrictedServers } from '../transport/peer-credentials.ts';
import type { AdminOutcome, AdminRequest } from './admin.ts';
import type { HistogramCounts } from './histogram.ts';
import type { PackedProposals } from './proposal-packing.ts';
import type { StorageReport } from './storage-report.ts';

/** The options of the consensus thread. */
export interface CoreOptions {
  readonly dataDirectory: string;
  /** Used when the directory holds nothing yet. */
  readonly initialization: InitializationRequest | undefined;
  /** Own member record. */
  readonly address: string;
  /** `host:port` to listen on for peers. */
  readonly listen: string;
  readonly tls: PeerTls;
  readonly timings: CoreTimings;
  /** Free bytes below which writes are rejected. Undefined: 5 % of the disk, at most 1 GiB. */
  readonly diskReserveBytes: number | undefined;
  readonly checkpointEntries: number;
  readonly checkpointBytes: number;
  readonly trailingEntries: number;
  readonly trailingBytes: number;
  readonly snapshotChunkBytes: number;
  readonly maxCachedBytes: number;
}

export interface CoreTimings {
  readonly tickMs: number;
  readonly heartbeatMs: number;
  /** The election timeout. A voter campaigns after one to two times this long without a leader. */
  readonly electionMs: number;
}

export type InitializationRequest =
  | { readonly kind: 'bootstrap' }
  | { readonly kind: 'join'; readonly clusterId: string; readonly groupId: string; readonly memberId: number };

/** From the main thread to the core. Buffers are transferred or shared, not copied. */
export type ToCore =
  /** Answers `open-state`. */
  | { readonly kind: 'state-opened'; readonly found: StateFound }
  | ({ readonly kind: 'propose' } & PackedProposals)
  | { readonly kind: 'read'; readonly id: number }
  | { readonly kind: 'applied'; readonly index: number }
  | { readonly kind: 'checkpointed'; readonly index: number }
  | { readonly kind: 'snapshot-opened'; readonly to: number; readonly snapshotId: number; readonly index: number }
  | { readonly kind: 'snapshot-unavailable'; readonly to: number }
  | ({ readonly kind: 'chunk-loaded' } & LoadedChunk)
  | { readonly kind: 'snapshot-staged'; readonly snapshotId: number; readonly stateFolder: string }
  | { readonly kind: 'snapshot-damaged'; readonly snapshotId: number }
  | { readonly kind: 'administer'; readonly id: number; readonly request: AdminRequest }
  | { readonly kind: 'credentials'; readonly tls: PeerTls }
  | { readonly kind: 'restrict'; readonly servers: RestrictedServers }
  | { readonly kind: 'stop' };

export interface LoadedChunk {
  readonly to: number;
  readonly snapshotId: number;
  readonly offset: number;
  /** Shared between both threads, and overwritten once the following chunk has been requested. */
  readonly data: Uint8Array<SharedArrayBuffer>;
  readonly checksum: number;
  readonly last: boolean;
}

/** This member's identity, known once its directory has been read or initialized. */
export interface CoreIdentity {
  readonly clusterId: string;
  readonly groupId: string;
  readonly memberId: number;
  readonly incarnation: number;
}

/** From the core to the main thread. Order matters: a state is switched before entries that follow it arrive. */
export type FromCore =
  /** Open and verify the state in this directory, and empty it if it is corrupt. */
  | { readonly kind: 'open-state'; readonly stateFolder: string }
  | {
      readonly kind: 'started';
      readonly identity: CoreIdentity;
      readonly report: StorageReport;
      readonly base: LogBase;
      readonly configuration: Configuration;
      /** Port of the peer listener. */
      readonly port: number;
    }
  /** The member could not start; nothing was changed. */
  | { readonly kind: 'refused'; readonly message: string }
  /** Committed entries: their frames, one after the other. */
  | { readonly kind: 'apply'; readonly frames: Uint8Array<ArrayBuffer> }
  | { readonly kind: 'read-ready'; readonly ids: readonly number[]; readonly index: number }
  | { readonly kind: 'read-failed'; readonly ids: readonly number[]; readonly reason: ReadFailure }
  | {
      readonly kind: 'proposals-rejected';
      readonly ids: readonly ProposalId[];
      readonly reason: ProposalRejection;
      readonly lowDisks: readonly number[];
    }
  | { readonly kind: 'role'; readonly role: RoleKind; readonly term: number; readonly leader: number | undefined }
  | { readonly kind: 'configuration'; readonly configuration: Configuration; readonly committed: boolean }
  /** This member was removed from the cluster. Sent once. */
  | { readonly kind: 'removed' }
  | { readonly kind: 'unreachable'; readonly peers: ReadonlyMap<number, string> }
  | { readonly kind: 'checkpoint'; readonly index: number }
  | { readonly kind: 'open-snapshot'; readonly to: number; readonly atLeast: number }
  | {
      readonly kind: 'load-chunk';
      readonly to: number;
      readonly snapshotId: number;
      readonly offset: number;
      readonly maxBytes: number;
    }
  | { readonly kind: 'close-snapshot'; readonly snapshotId: number }
  /** The first `bytes` of a snapshot are in the file and can be imported. The count drops if the transfer restarted. */
  | { readonly kind: 'snapshot-arriving'; readonly snapshotId: number; readonly file: string; readonly bytes: number }
  | { readonly kind: 'snapshot-discarded'; readonly snapshotId: number }
  /** The file is complete: verify it and import it into a new state directory. */
  | { readonly kind: 'stage-snapshot'; readonly snapshot: SnapshotMeta; readonly file: string }
  /** Switch to the state in this directory. */
  | { readonly kind: 'switch-state'; readonly stateFolder: string; readonly snapshotId: number }
  | { readonly kind: 'administered'; readonly id: number; readonly outcome: AdminOutcome }
  | { readonly kind: 'notice'; readonly notice: Notice }
  | { readonly kind: 'metrics'; readonly metrics: CoreMetrics }
  /** Durability can no longer be guaranteed: the process must exit. */
  | { readonly kind: 'fatal'; readonly reason: string }
  | { readonly kind: 'stopped' };

/** Metrics of the consensus thread, sampled about once a second. Times are in milliseconds. */
export interface CoreMetrics {
  readonly status: RaftStatus;
  /** Notices since the start, counted by kind. Campaigns and step-downs are counted by cause. */
  readonly notices: Readonly<Record<string, number>>;
  readonly syncMs: HistogramCounts;
  readonly batchEntries: HistogramCounts;
  /** Longest delay of a tick in the last second. */
  readonly loopLagMs: number;
  /** 99th percentile of the tick delay over the last ten seconds. */
  readonly loopLagMsP99: number;
  /** Number of leadership transfers that this member started because its thread lagged. */
  readonly lagAbdications: number;
  readonly freeBytes: number;
  readonly messagesIn: number;
  readonly messagesOut: number;
  readonly messagesDropped: number;
  readonly messagesBad: number;
}

/** The main thread's result of opening a state directory. */
export type StateFound =
  /**
   * Verified and applied up to `base.index`. `salvaged` describes corruption that was repaired by dropping the history.
   */
  | { readonly kind: 'whole'; readonly base: LogBase; readonly salvaged?: string }
  /** Nothing there yet. */
  | { readonly kind: 'empty' }
  | { readonly kind: 'damaged'; readonly reason: string };
