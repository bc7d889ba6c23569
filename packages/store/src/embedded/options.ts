import type { Notice } from '@berth/raft';
import type { World } from '@berth/world';
import { type Disk, realDisk } from '../host/disk.ts';
import type { CoreOptions, CoreTimings } from '../link/core-messages.ts';
import { encodeAddress } from '../member-record.ts';
import { defaultRetention, type Retention } from '../retention.ts';
import type { MemberAddress } from '../store.ts';
import type { PeerTls } from '../transport/peer-credentials.ts';
import { type OpenCoreLink, openWorkerLink } from './core-link.ts';
import type { Admission } from './members.ts';

export interface EmbeddedStoreOptions {
  readonly world: World;
  /** Default: the real disk, and a worker thread for the consensus core. */
  readonly ports?: StorePorts;
  /** This member's data directory. It is created if it does not exist. */
  readonly dataDirectory: string;
  /** This server's name and advertised addresses. */
  readonly member: Omit<MemberAddress, 'memberId'>;
  /** `host:port` to listen on for Raft peers. Default: the member's peer address. */
  readonly listen?: string;
  readonly tls: PeerTls;
  /**
   * How to initialize an empty directory: bootstrap a single-member cluster, or join as an already added member.
   * Ignored if the directory holds a member. Without it, an empty directory is an error.
   */
  readonly found?: { readonly kind: 'bootstrap' } | { readonly kind: 'join'; readonly admission: Admission };
  /** Must be equal on all members. Default: tick 50 ms, heartbeat 100 ms, election 1,000 ms. */
  readonly timings?: Partial<CoreTimings>;
  readonly retention?: Partial<Retention>;
  /** Timeout of a write or read, including retries. Default 10 s. */
  readonly requestTimeoutMs?: number;
  /** How often the leader compacts history and makes the members compare their state hashes. Default 30 s. */
  readonly maintenanceEveryMs?: number;
  /** The scrubber's pause between two files (of 2 MiB). Default 5 s. */
  readonly scrubPauseMs?: number;
  /** Free bytes below which writes are rejected with `disk-full`. Default: 5 % of the disk, at most 1 GiB. */
  readonly diskReserveBytes?: number;
  readonly log?: Partial<LogLimits>;
  /**
   * Called when durability can no longer be guaranteed, e.g. after a failed write. The process must exit. Default:
   * prints the reason to standard error and aborts.
   */
  readonly onFatal?: (reason: string) => void;
  /** Called once, with a message for the operator, when this server learns that it was removed from the cluster. */
  readonly onRemoved?: (reason: string) => void;
  /** Receives the notices of the Raft core, for logging. */
  readonly onNotice?: (notice: Notice) => void;
  /** Called once for each corrupt file that a running server finds. Default: prints the message to standard error. */
  readonly onDamage?: (damage: string) => void;
}

/** What the cluster simulation replaces in the main thread. */
export interface StorePorts {
  readonly disk: Disk;
  readonly openCoreLink: OpenCoreLink;
}

export interface LogLimits {
  /** Maximum distance between checkpoints, after which the log can be compacted. Default 10,000 entries, 64 MiB. */
  readonly checkpointEntries: number;
  readonly checkpointBytes: number;
  /** Entries retained before the checkpoint for lagging followers, limited by count and size. Default 5,000, 64 MiB. */
  readonly trailingEntries: number;
  readonly trailingBytes: number;
  /** Default 1 MiB. */
  readonly snapshotChunkBytes: number;
}

export interface CompiledOptions {
  readonly core: CoreOptions;
  readonly ports: StorePorts;
  readonly retention: Retention;
  readonly requestTimeoutMs: number;
  readonly maintenanceEveryMs: number;
  readonly scrubPauseMs: number;
  readonly onFatal: (reason: string) => void;
  readonly onRemoved: (reason: string) => void;
  readonly onNotice: (notice: Notice) => void;
  readonly onDamage: (damage: string) => void;
}

export const defaultRaftTimings: CoreTimings = { tickMs: 50, heartbeatMs: 100, electionMs: 1000 };
const MiB = 1024 * 1024;

export function compileOptions(options: EmbeddedStoreOptions): CompiledOptions {
  const ports = options.ports ?? { disk: realDisk, openCoreLink: openWorkerLink };
  const core: CoreOptions = {
    dataDirectory: options.dataDirectory,
    initialization: initializationRequest(options.found),
    address: encodeAddress({ ...options.member, promote: true }),
    listen: options.listen ?? options.member.peerAddress,
    tls: options.tls,
    timings: { ...defaultRaftTimings, ...options.timings },
    diskReserveBytes: options.diskReserveBytes,
    checkpointEntries: 10_000,
    checkpointBytes: 64 * MiB,
    trailingEntries: 5_000,
    trailingBytes: 64 * MiB,
    snapshotChunkBytes: MiB,
    maxCachedBytes: ports.disk.bufferBytes(),
    ...options.log,
  };
  return {
    core,
    ports,
    retention: { ...defaultRetention, ...options.retention },
    requestTimeoutMs: options.requestTimeoutMs ?? 10_000,
    maintenanceEveryMs: options.maintenanceEveryMs ?? 30_000,
    scrubPauseMs: options.scrubPauseMs ?? 5_000,
    onFatal: options.onFatal ?? abort,
    onRemoved: options.onRemoved ?? (() => undefined),
    onNotice: options.onNotice ?? (() => undefined),
    onDamage: options.onDamage ?? ((damage) => process.stderr.write(`berth store: a file is damaged: ${damage}\n`)),
  };
}

function initializationRequest(found: EmbeddedStoreOptions['found']): CoreOptions['initialization'] {
  return found?.kind === 'join' ? { kind: 'join', ...found.admission } : found;
}

/** After a failed write the kernel may have dropped the unwritten pages, and a retry would only hide the loss. */
function abort(reason: string): void {
  process.stderr.write(`berth store: fatal error, aborting: ${reason}\n`);
  process.abort();
}
