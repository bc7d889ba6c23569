import type { agentV1, ChannelEnd } from '@berth/wire';
import type { LogsTunnel } from './tunnel-port.ts';

/** Mirrors berth.agent.v1.ExecRequest. */
export interface ExecStream {
  readonly kind: 'exec';
  readonly podUid: string;
  readonly container: string;
  readonly command: readonly string[];
  readonly stdin: boolean;
  readonly stdout: boolean;
  readonly stderr: boolean;
  readonly tty: boolean;
  readonly settings?: ExecSettings | undefined;
}

export type ExecSettings = agentV1.ExecSettings;

/** Mirrors berth.agent.v1.AttachRequest. */
export interface AttachStream {
  readonly kind: 'attach';
  readonly podUid: string;
  readonly container: string;
  readonly stdin: boolean;
  readonly stdout: boolean;
  readonly stderr: boolean;
}

/** Mirrors berth.agent.v1.ConnectRequest. */
export interface ConnectStream {
  readonly kind: 'connect';
  /** Empty for the node itself. */
  readonly podUid: string;
  readonly port: number;
  readonly atPodAddress?: boolean;
}

/** Mirrors berth.agent.v1.VolumeRequest. */
export interface VolumeStream {
  readonly kind: 'volume';
  readonly directory: string;
  readonly isFinal: boolean;
  readonly basisStep: string;
  readonly pauseSeconds: number;
  readonly capture:
    | {
        readonly refreshId: string;
        readonly directories: string[];
        readonly pauseSeconds: number;
        readonly isLast: boolean;
      }
    | undefined;
}

export type StreamRequest = ExecStream | AttachStream | ConnectStream | LogsTunnel | VolumeStream;

/**
 * Opens a bidirectional stream to a node. The agent connects to this server, regardless of which server holds its
 * session. Rejects with an `ApiError` if the node is unreachable or rejects the request. The stream ends with a Status.
 * Aborting the signal closes both sides.
 */
export type OpenStream = (nodeName: string, request: StreamRequest, signal: AbortSignal) => Promise<ChannelEnd>;
