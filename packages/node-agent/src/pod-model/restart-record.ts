import { containerName } from './container-identity.ts';
import type { ObservedMember } from './observed-container.ts';

/**
 * The last restart of a container in place. Labels cannot change, so the agent appends it to the container's name before
 * each start. Times are milliseconds since the Unix epoch, and separate the runs in the container's log.
 */
export interface RestartRecord {
  /** The restart count of the run that follows. */
  readonly count: number;
  /** The delay before that run. 0 for a restart on request. */
  readonly delayMs: number;
  /** 0 if the container has never been restarted in place. */
  readonly atMs: number;
  /** The `atMs` of the restart before. */
  readonly previousAtMs: number;
}

export function restartedName({ identity }: ObservedMember, record: RestartRecord): string {
  return [containerName(identity), record.count, record.delayMs, record.atMs, record.previousAtMs].join('.');
}

export function restartRecordOf({ identity, name }: ObservedMember): RestartRecord {
  const numbers = /_\d+\.(\d+)\.(\d+)\.(\d+)\.(\d+)$/.exec(name)?.slice(1).map(Number) ?? [];
  const [count = identity.attempt, delayMs = 0, atMs = 0, previousAtMs = 0] = numbers;
  return { count, delayMs, atMs, previousAtMs };
}

/**
 * The restart count of the container's present or last run, and a time just before that run. The record is ahead of
 * them between the rename and the start.
 */
export function lastRunOf(member: ObservedMember): { readonly count: number; readonly sinceMs: number } {
  const { atMs, count, previousAtMs } = restartRecordOf(member);
  const isAhead = atMs > 0 && member.state.kind === 'exited' && member.state.finishedAtMs <= atMs;
  return isAhead ? { count: count - 1, sinceMs: previousAtMs } : { count, sinceMs: atMs };
}
