import { spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import type { World } from '@berth/world';

/** A process that outlives the command that started it. The start time and boot ID guard against PID reuse. */
export interface LaunchedProcess {
  readonly pid: number;
  /** Field 22 of /proc/PID/stat: clock ticks since boot. */
  readonly startTicks: number;
  /** The kernel boot ID at the time the process started. */
  readonly bootId: string;
}

export interface Command {
  readonly program: string;
  readonly args: readonly string[];
  /** stdout and stderr are appended here. */
  readonly logFile: string;
}

/** Starts a detached process in its own session. Its working directory is `/`, so that it keeps no directory busy. */
export function launch(command: Command): LaunchedProcess {
  const log = openSync(command.logFile, 'a', 0o640);
  try {
    const child = spawn(command.program, command.args, { cwd: '/', detached: true, stdio: ['ignore', log, log] });
    // Without a listener, a spawn error would crash this process. The PID check below reports it.
    child.on('error', () => undefined);
    if (child.pid === undefined) throw new Error(`${command.program} could not be started`);
    child.unref();
    const launched = processOf(child.pid);
    if (launched === undefined) throw new Error(`${command.program} exited immediately; see ${command.logFile}`);
    return launched;
  } finally {
    closeSync(log);
  }
}

/** The process that has this pid now; undefined when there is none. */
export function processOf(pid: number): LaunchedProcess | undefined {
  const startTicks = startTicksOf(pid);
  return startTicks === undefined ? undefined : { pid, startTicks, bootId: currentBoot() };
}

export function isAlive({ pid, startTicks, bootId }: LaunchedProcess): boolean {
  return bootId === currentBoot() && startTicksOf(pid) === startTicks;
}

/** Sends a signal unless the process is gone already. */
export function signal(launched: LaunchedProcess, name: NodeJS.Signals): void {
  if (!isAlive(launched)) return;
  try {
    process.kill(launched.pid, name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

/** Sends SIGTERM and SIGCONT, then SIGKILL after `graceMs`. Resolves when the process has exited. */
export async function terminate(launched: LaunchedProcess, graceMs: number, world: World): Promise<void> {
  signal(launched, 'SIGTERM');
  signal(launched, 'SIGCONT');
  const deadline = world.clock.monotonicMs() + graceMs;
  while (isAlive(launched) && world.clock.monotonicMs() < deadline) await world.timers.sleep(20);
  signal(launched, 'SIGKILL');
  while (isAlive(launched)) await world.timers.sleep(5);
}

let boot: string | undefined;

function currentBoot(): string {
  boot ??= readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  return boot;
}

/** Undefined for a process that is gone or a zombie. */
function startTicksOf(pid: number): number | undefined {
  let stat: string;
  try {
    stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  } catch {
    return undefined;
  }
  // The second field is the name in parentheses and may contain anything; the third is the state.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return fields[0] === 'Z' || fields[0] === 'X' ? undefined : Number(fields[19]);
}
