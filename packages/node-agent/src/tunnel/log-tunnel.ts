import { ApiError, type Pod, type PodStatus } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { agentV1 } from '@berth/wire';
import type { Engine, LogChunk, LogRequest } from '../engine/engine.ts';
import { firstBytes } from '../engine/log-lines.ts';
import type { Log } from '../logging/log.ts';
import type { ObservedMember } from '../pod-model/observed-container.ts';
import { type LogSource, logSource } from './log-source.ts';

export interface LogTunnelOptions {
  readonly engine: Engine;
  readonly log: Log;
  readonly find: (uid: string) => { readonly pod: Pod | undefined; readonly status: PodStatus } | undefined;
  /** Runs of a container, newest first. */
  readonly members: (uid: string, container: string) => readonly ObservedMember[];
}

function sourceOf(
  { find, members }: LogTunnelOptions,
  { podUid, container, previous }: agentV1.LogsRequest,
): LogSource {
  const found = find(podUid);
  if (found?.pod === undefined) throw new ApiError('NotFound', `the pod with uid ${podUid} is not on this node`);
  return logSource(found.pod, found.status, members(podUid, container), { container, previous });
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
