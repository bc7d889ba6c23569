import { backoffDelay, nextBackoffDelay } from '@berth/api';

/**
 * Kubernetes' backoff: the first restart is immediate, then 10 s, doubling up to 5 minutes. It resets after a 10-minute
 * run.
 */
const firstSeconds = 10;
const longestSeconds = 300;
export const resetAfterMs = 600_000;

export interface EndedRun {
  /** Absent when the program never ran. */
  readonly startedAtMs?: number;
  readonly finishedAtMs: number;
  /** The delay that was decided when this attempt was made. */
  readonly backoffSeconds: number;
}

export interface RestartDelay {
  /** Between the end of a run and the next attempt. */
  readonly delaySeconds: number;
  /** The backoff if that attempt also exits early. Stored in its labels. */
  readonly backoffSeconds: number;
}

function dueSecondsOf(run: EndedRun): number {
  const ranMs = run.finishedAtMs - (run.startedAtMs ?? run.finishedAtMs);
  return ranMs >= resetAfterMs ? 0 : run.backoffSeconds;
}

export function afterCrash(run: EndedRun): RestartDelay {
  const delaySeconds = dueSecondsOf(run);
  return {
    delaySeconds,
    backoffSeconds: delaySeconds === 0 ? firstSeconds : nextBackoffDelay(delaySeconds, longestSeconds),
  };
}

/**
 * Losing the sandbox, as in an engine restart, does not increase the backoff. The short delay covers a sandbox that
 * keeps exiting.
 */
export function afterLostSandbox(run: EndedRun): RestartDelay {
  const dueSeconds = dueSecondsOf(run);
  return { delaySeconds: Math.min(dueSeconds, firstSeconds), backoffSeconds: Math.max(dueSeconds, firstSeconds) };
}

/** The delays of Docker's restart manager. */
export const dockerDelaysMs = { first: 100, longest: 60_000, resetAfter: 10_000 } as const;

/** Docker's delay after a run. `lastDelayMs` is the delay before that run, or 0. */
export function dockerDelayMs(run: Omit<EndedRun, 'backoffSeconds'>, lastDelayMs: number): number {
  const { first, longest, resetAfter } = dockerDelaysMs;
  const ranMs = run.finishedAtMs - (run.startedAtMs ?? run.finishedAtMs);
  return lastDelayMs === 0 || ranMs >= resetAfter ? first : nextBackoffDelay(lastDelayMs, longest);
}

/**
 * Kubernetes' backoff without the immediate first retry, for failures that leave no container: pulls, volumes, sandboxes.
 */
export function retryDelayMs(failures: number): number {
  return backoffDelay(Math.max(0, failures - 1), firstSeconds, longestSeconds) * 1000;
}
