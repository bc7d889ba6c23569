import type { World } from '@berth/world';
import type Docker from 'dockerode';

/** Most health checks have ended before the first question, and so cause none. */
export const startPollMs = 200;
/** A busy host can have many commands that need minutes to start. */
const startPollMsMax = 2_000;
/** The engine marks a command as running when it has read the request. After this time, that request counts as lost. */
const requestLostMs = 60_000;

/**
 * Waits until the engine has started a command, however long that takes, and resolves with its PID. That is undefined
 * if the command has ended or will never start, if the engine is gone, or once `ended` is aborted.
 */
export async function untilStarted(
  exec: Docker.Exec,
  { clock, timers }: Pick<World, 'clock' | 'timers'>,
  ended?: AbortSignal,
): Promise<number | undefined> {
  const requestedMs = clock.monotonicMs();
  try {
    for (;;) {
      const waitedMs = clock.monotonicMs() - requestedMs;
      await timers.sleep(Math.min(startPollMsMax, Math.max(startPollMs, waitedMs / 10)), ended);
      const { ExitCode: exitCode, Pid: pid, Running: isRunning } = await exec.inspect();
      if (isRunning && pid > 0) return pid;
      if (!isRunning && (exitCode !== null || waitedMs > requestLostMs)) return undefined;
    }
  } catch {
    return undefined;
  }
}
