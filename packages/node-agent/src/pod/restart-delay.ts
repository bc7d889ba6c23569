/** Kubernetes' numbers: the first restart is immediate, then 10 s, doubling up to 5 minutes; 10 minutes of running forgive everything. */
const firstSeconds = 10;
const longestSeconds = 300;
const forgivenAfterMs = 600_000;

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
  /** To wait when that attempt ends early as well: kept with it. */
  readonly backoffSeconds: number;
}

function dueSecondsOf(run: EndedRun): number {
  const ranMs = run.finishedAtMs - (run.startedAtMs ?? run.finishedAtMs);
  return ranMs >= forgivenAfterMs ? 0 : run.backoffSeconds;
}

export function afterCrash(run: EndedRun): RestartDelay {
  const delaySeconds = dueSecondsOf(run);
  return {
    delaySeconds,
    backoffSeconds: delaySeconds === 0 ? firstSeconds : Math.min(delaySeconds * 2, longestSeconds),
  };
}

/** A run that went with its sandbox, as when the engine restarts, has not crashed: the series stays. The short wait is for a sandbox that keeps ending. */
export function afterLostSandbox(run: EndedRun): RestartDelay {
  const dueSeconds = dueSecondsOf(run);
  return { delaySeconds: Math.min(dueSeconds, firstSeconds), backoffSeconds: Math.max(dueSeconds, firstSeconds) };
}

/** For failures that leave no container behind (pulls, volumes, sandboxes): same series, without the free first try. */
export function retryDelayMs(failures: number): number {
  return Math.min(firstSeconds * 2 ** Math.max(0, failures - 1), longestSeconds) * 1000;
}
