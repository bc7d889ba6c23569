import { once } from 'node:events';
import { ApiError, type Pod, type PodStatus, parseTime } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import type { ClientDuplexStream } from '@grpc/grpc-js';
import type { Engine, LogChunk, LogRequest } from '../engine/engine.ts';
import { messageOf } from '../engine/engine-error.ts';
import { firstBytes } from '../engine/log-lines.ts';
import type { Log } from '../logging/log.ts';
import type { ObservedMember } from '../pod-model/observed-container.ts';
import { type LogSource, logSource, statusBytes } from './log-source.ts';

/** Well below gRPC's message size limit. */
const frameBytesMax = 64 * 1024;

export interface LogTunnelOptions {
  readonly engine: Engine;
  readonly log: Log;
  readonly find: (uid: string) => { readonly pod: Pod | undefined; readonly status: PodStatus } | undefined;
  /** Runs of a container, newest first. */
  readonly members: (uid: string, container: string) => readonly ObservedMember[];
}

type Call = ClientDuplexStream<agentV1.TunnelFrame, agentV1.TunnelFrame>;

/** Serves one log request over its own tunnel. Resolves when it is done, whatever the outcome. */
export async function serveLogs(
  options: LogTunnelOptions,
  client: agentV1.AgentGatewayClient,
  tunnelId: string,
  request: agentV1.LogsRequest,
): Promise<void> {
  const call: Call = client.tunnel();
  const stop = new AbortController();
  const cancelled = () => stop.abort();
  call.on('error', cancelled);
  call.on('end', cancelled);
  call.resume();
  try {
    const output = openLog(options, request, stop.signal);
    call.write({ tunnelId });
    await copyLog(output, call, stop.signal);
    end(call, Buffer.alloc(0));
  } catch (error) {
    options.log.debug({ error: messageOf(error), pod: request.podUid }, 'a log could not be served');
    // The first frame must carry the tunnel ID. In a later frame it is harmless.
    if (!stop.signal.aborted) end(call, statusBytes(error), tunnelId);
  } finally {
    stop.abort();
  }
}

/** Rejects a request with an error. Resolves when the response has been sent. */
export async function rejectTunnel(
  client: agentV1.AgentGatewayClient,
  tunnelId: string,
  rejection: ApiError,
): Promise<void> {
  const call: Call = client.tunnel();
  const closed = new Promise<void>((resolve) => call.on('status', () => resolve()));
  call.on('error', () => undefined);
  call.resume();
  end(call, statusBytes(rejection), tunnelId);
  await closed;
}

function sourceOf(
  { find, members }: LogTunnelOptions,
  { podUid, container, previous }: agentV1.LogsRequest,
): LogSource {
  const found = find(podUid);
  if (found?.pod === undefined) throw new ApiError('NotFound', `the pod with uid ${podUid} is not on this node`);
  return logSource(found.pod, found.status, members(podUid, container), { container, previous });
}

async function copyLog(output: AsyncIterable<LogChunk>, call: Call, signal: AbortSignal): Promise<void> {
  for await (const { stream, bytes } of output) {
    for (let start = 0; start < bytes.length; start += frameBytesMax) {
      const part = Buffer.from(bytes.subarray(start, start + frameBytesMax));
      const frame = { $case: 'data', value: { channel: stream === 'stdout' ? 1 : 2, bytes: part } } as const;
      // Respect backpressure from the reader.
      if (!call.write({ tunnelId: '', frame })) await once(call, 'drain', { signal });
    }
  }
}

/** Opens the requested container log. Throws an `ApiError` synchronously if there is none. */
export function openLog(
  options: LogTunnelOptions,
  request: agentV1.LogsRequest,
  signal: AbortSignal,
): AsyncIterable<LogChunk> {
  const source = sourceOf(options, request);
  const output = options.engine.logs(source.id, engineRequest(request, source), signal);
  return request.limitBytes === undefined ? output : firstBytes(output, request.limitBytes);
}

function engineRequest(
  { follow, timestamps, tailLines, sinceTime }: agentV1.LogsRequest,
  { range }: LogSource,
): LogRequest {
  const sinceMs = sinceTime === undefined ? undefined : parseTime(sinceTime);
  return {
    ...range,
    follow: follow && range?.untilMs === undefined,
    timestamps,
    ...(tailLines === undefined ? {} : { tailLines }),
    ...(sinceMs === undefined ? {} : { sinceMs: Math.max(sinceMs, range?.sinceMs ?? sinceMs) }),
  };
}

function end(call: Call, status: Buffer, tunnelId = ''): void {
  call.write({ tunnelId, frame: { $case: 'end', value: { status } } });
  call.end();
}
