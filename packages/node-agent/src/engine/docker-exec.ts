import type { Duplex } from 'node:stream';
import type { World } from '@berth/world';
import type Docker from 'dockerode';
import { endCommand } from '../host/command-ending.ts';
import { startPollMs, untilStarted } from './docker-exec-start.ts';
import { demultiplex } from './docker-output.ts';
import type { ExecRequest, ExecResult } from './engine.ts';

/** The result of a command that has timed out waits this long for its processes to end. */
const endWaitMs = 5_000;
/** The time that a busy engine may need to start a command. */
const startTimeoutMs = 60_000;

/**
 * Runs a command in a container. The timeout counts from the start of the process, so that a busy host does not fail
 * probes. Docker cannot stop an exec, so after the timeout the agent ends its processes by their PIDs. That works because
 * the agent shares the host's PID namespace.
 */
export async function runDockerExec(
  docker: Docker,
  world: World,
  containerId: string,
  request: ExecRequest,
): Promise<ExecResult> {
  const exec = await docker.getContainer(containerId).exec({
    Cmd: [...request.command],
    AttachStdin: false,
    AttachStdout: true,
    AttachStderr: true,
    Tty: false,
  });
  const stream = await exec.start({ hijack: true, stdin: false });
  const over = new AbortController();
  const started = untilStarted(exec, world, over.signal);
  void started.then(request.onStart);
  const kept: Uint8Array[] = [];
  const output = (): string => Buffer.concat(kept).toString('utf8');
  const reading = readOutput(stream, request.outputBytesMax, kept);
  const timeout = untilTimeout(started, world, request.timeoutMs, over.signal);
  const [first] = await Promise.allSettled([Promise.race([reading, timeout.then(() => 'timed-out')])]);
  if (first.status === 'fulfilled' && first.value === 'timed-out') {
    const ending = started.then((pid) => (pid === undefined ? undefined : endCommand(pid, containerId, 'kill')));
    // If the agent cannot end it, only the end of its output shows that it is gone.
    const ended = ending
      .catch(() => reading.catch(() => undefined))
      .finally(() => {
        over.abort();
        stream.destroy();
      });
    const late = Promise.withResolvers<'late'>();
    using _timer = world.timers.after(endWaitMs, () => late.resolve('late'));
    const isLate = (await Promise.race([ended, late.promise])) === 'late';
    return { kind: 'timed-out', output: output(), ...(isLate && { ended }) };
  }
  over.abort();
  if (first.status === 'rejected') throw first.reason;
  const { ExitCode: exitCode } = await exec.inspect();
  return { kind: 'exited', exitCode: exitCode ?? -1, output: output() };
}

/** Rejects if the command finishes first. */
async function untilTimeout(
  started: Promise<unknown>,
  { clock, timers }: World,
  timeoutMs: number,
  over: AbortSignal,
): Promise<void> {
  const requestedMs = clock.monotonicMs();
  await Promise.race([started, timers.sleep(startTimeoutMs, over)]);
  // A command that the first question finds running may have started at once.
  const waitedMs = clock.monotonicMs() - requestedMs;
  await timers.sleep(waitedMs < 2 * startPollMs ? Math.max(0, timeoutMs - waitedMs) : timeoutMs, over);
}

async function readOutput(stream: Duplex, bytesMax: number, kept: Uint8Array[]): Promise<void> {
  let bytesKept = 0;
  try {
    for await (const { bytes } of demultiplex(stream, false)) {
      const remaining = bytesMax - bytesKept;
      if (remaining <= 0) continue;
      const part = bytes.subarray(0, remaining);
      kept.push(part);
      bytesKept += part.length;
    }
  } catch (error) {
    // The timeout destroyed the stream.
    if (!stream.destroyed) throw error;
  }
}
