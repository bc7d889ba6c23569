/** Asks for the output of one container. Mirrors berth.agent.v1.LogsRequest. */
export interface LogsTunnel {
  readonly kind: 'logs';
  readonly podUid: string;
  readonly container: string;
  readonly follow: boolean;
  readonly previous: boolean;
  readonly timestamps: boolean;
  /** Lines from the end; absent: all. */
  readonly tailLines?: number;
  /** RFC 3339; absent: from the start. */
  readonly sinceTime?: string;
  readonly limitBytes?: number;
}

export type TunnelRequest = LogsTunnel;

/**
 * Runs a request on a node and streams its output, regardless of which server holds the agent's session. Rejects with
 * an `ApiError` if the node is unreachable or rejects the request, and the stream throws one if it is interrupted.
 * Aborting the signal closes both sides.
 */
export type OpenTunnel = (
  nodeName: string,
  request: TunnelRequest,
  signal: AbortSignal,
) => Promise<AsyncIterable<Uint8Array>>;
