import type { Duplex } from 'node:stream';
import type { World } from '@berth/world';
import type Docker from 'dockerode';
import { belongsToContainer } from '../host/process-owner.ts';
import { demultiplex } from './docker-output.ts';
import type { ExecRequest, ExecResult } from './engine.ts';

const pollIntervalMs = 200;
const killTimeoutMs = 30_000;
/** The time that a busy engine may need to start a command. */
const startTimeoutMs = 60_000;

/**
 * Runs a command in a container. The timeout counts from the start of the process, so that a busy host does not fail
 * probes. Docker cannot stop an exec, so after the timeout the agent kills the process by its PID. That works because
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
  let timedOut = false;
  void waitForTimeout(exec, world, request.timeoutMs, over.signal).then(
    () => {
      timedOut = true;
      const ended = killExec(exec, world, containerId);
      // Wait for the kill, so that the next command does not overlap this one, but not indefinitely.
      void Promise.race([ended, world.timers.sleep(killTimeoutMs)]).finally(() => stream.destroy());
    },
    () => undefined,
  );
  const output = await readOutput(stream, request.outputBytesMax).finally(() => over.abort());
  if (timedOut) return { kind: 'timed-out', output };
  const { ExitCode: exitCode } = await exec.inspect();
  return { kind: 'exited', exitCode: exitCode ?? -1, output };
}

/** Resolves when the command times out. Rejects if it finishes first. */
async function waitForTimeout(exec: Docker.Exec, world: World, timeoutMs: number, over: AbortSignal): Promise<void> {
  await world.timers.sleep(timeoutMs, over);
  if (await hasStarted(exec)) return;
  const untilMs = world.clock.monotonicMs() + startTimeoutMs;
  do await world.timers.sleep(pollIntervalMs, over);
  while (!(await hasStarted(exec)) && world.clock.monotonicMs() < untilMs);
  await world.timers.sleep(timeoutMs, over);
}

/** Also true if the engine cannot be queried. */
function hasStarted(exec: Docker.Exec): Promise<boolean> {
  return exec.inspect().then(
    ({ ExitCode: exitCode, Pid: pid }) => pid > 0 || exitCode !== null,
    () => true,
  );
}

/** Kills a command and its children. In a CPU-starved container it may not have started yet, so wait until it has. */
async function killExec(exec: Docker.Exec, world: World, containerId: string): Promise<void> {
  try {
    for (;;) {
      const { Pid: pid, Running: isRunning, ExitCode: exitCode } = await exec.inspect();
      if (!isRunning && exitCode !== null) return;
      if (isRunning && pid > 0) {
        if (await belongsToContainer(pid, containerId)) killGroup(pid);
        return;
      }
      await world.timers.sleep(pollIntervalMs);
    }
  } catch {
    // The command exited, or the container or the engine is gone, so there is nothing to kill.
  }
}

/** Each command is the leader of its own process group. */
function killGroup(pid: number): void {
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    process.kill(pid, 'SIGKILL');
  }
}

async function readOutput(stream: Duplex, bytesMax: number): Promise<string> {
  const kept: Uint8Array[] = [];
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
    // The timeout destroyed the stream. Return the output received so far.
    if (!stream.destroyed) throw error;
  }
  return Buffer.concat(kept).toString('utf8');
}
