import { ApiError, badRequest, type Pod, type PodStatus } from '@berth/api';
import { messageOf } from '@berth/world';
import type { LogRequest } from '../engine/engine.ts';
import type { ObservedMember } from '../pod-model/observed-container.ts';
import { specifiedContainers } from '../pod-model/pod-situation.ts';
import { lastRunOf, restartRecordOf } from '../pod-model/restart-record.ts';

export interface LogSelector {
  readonly container: string;
  readonly previous: boolean;
}

/** A container, and the part of its log that belongs to the selected run. */
export type LogSource = ObservedMember & { readonly range?: Pick<LogRequest, 'sinceMs' | 'untilMs'> };

/**
 * Selects the container run for a log request. Throws an `ApiError` with the kubelet's message if there is none.
 * `members` are the container's runs, newest first.
 */
export function logSource(
  pod: Pod,
  status: PodStatus,
  members: readonly ObservedMember[],
  request: LogSelector,
): LogSource {
  const { container, previous } = request;
  const { name } = pod.metadata;
  if (!specifiedContainers(pod).some(({ spec }) => spec.name === container)) {
    throw badRequest(`container ${container} is not valid for pod ${name}`);
  }
  const ran = members.filter(({ state, removed }) => state.kind !== 'created' && !removed);
  const newest = ran[0];
  const statuses = [
    ...(status.initContainerStatuses ?? []),
    ...(status.containerStatuses ?? []),
    ...(status.ephemeralContainerStatuses ?? []),
  ];
  const waiting = statuses.find((entry) => entry.name === container)?.state?.waiting;
  if (!previous) {
    if (newest !== undefined) return newest;
    const reason = waiting?.reason ?? 'ContainerCreating';
    throw badRequest(`container "${container}" in pod "${name}" is waiting to start: ${waiting?.message ?? reason}`);
  }
  // While the container waits for a restart, `previous` means its last run.
  if (newest?.state.kind === 'exited' && waiting !== undefined) return lastRun(newest);
  const { atMs, previousAtMs } = newest === undefined ? { atMs: 0, previousAtMs: 0 } : restartRecordOf(newest);
  if (newest !== undefined && atMs > 0) return { ...newest, range: { sinceMs: previousAtMs, untilMs: atMs } };
  const before = ran.slice(1).find(({ state }) => state.kind === 'exited');
  if (before === undefined) {
    throw badRequest(`previous terminated container "${container}" in pod "${name}" not found`);
  }
  return lastRun(before);
}

function lastRun(member: ObservedMember): LogSource {
  const { sinceMs } = lastRunOf(member);
  return sinceMs === 0 ? member : { ...member, range: { sinceMs } };
}

/** Encodes an error as a Status. */
export function statusBytes(error: unknown): Buffer {
  const known = error instanceof ApiError ? error : new ApiError('InternalError', messageOf(error));
  return Buffer.from(JSON.stringify(known.status));
}
