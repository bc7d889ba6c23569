import { existsSync, readFileSync } from 'node:fs';
import type { World } from '@berth/world';
import { isAlive, type LaunchedProcess } from './launched-process.ts';

const pollIntervalMs = 50;
const logLinesShown = 15;

/** A process that must keep running during the wait. If it exits, the end of its log is reported. */
export interface WatchedProcess {
  readonly launched: LaunchedProcess;
  readonly logFile: string;
}

export interface WaitOptions {
  readonly what: string;
  readonly timeoutMs: number;
  readonly intervalMs?: number;
  readonly processes?: readonly WatchedProcess[];
  /** Aborts the wait with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** Polls until `probe` returns a value. Errors from the probe count as "not yet". */
export async function waitFor<T>(world: World, awaited: WaitOptions, probe: () => Promise<T | undefined>): Promise<T> {
  const deadline = world.clock.monotonicMs() + awaited.timeoutMs;
  let lastError: unknown;
  for (;;) {
    awaited.signal?.throwIfAborted();
    try {
      const answer = await probe();
      if (answer !== undefined) return answer;
    } catch (error) {
      lastError = error;
    }
    const dead = awaited.processes?.find(({ launched }) => !isAlive(launched));
    if (dead !== undefined)
      throw new Error(
        `failed while waiting until ${awaited.what}: the process exited; last lines of ${dead.logFile}:\n${logTail(dead.logFile)}`,
      );
    if (world.clock.monotonicMs() > deadline) {
      const reason = lastError instanceof Error ? `; last error: ${lastError.message}` : '';
      throw new Error(
        `timed out after ${Math.round(awaited.timeoutMs / 1000)} s waiting until ${awaited.what}${reason}`,
      );
    }
    await world.timers.sleep(awaited.intervalMs ?? pollIntervalMs);
  }
}

function logTail(logFile: string): string {
  if (!existsSync(logFile)) return '';
  return readFileSync(logFile, 'utf8').trimEnd().split('\n').slice(-logLinesShown).join('\n');
}
