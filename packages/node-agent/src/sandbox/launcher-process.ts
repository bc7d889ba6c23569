import { open, readFile } from 'node:fs/promises';
import type { HostCommands } from '../host/host-commands.ts';
import { belongsToContainer } from '../host/process-owner.ts';

/** Where a container sees the launcher. The second path is for a container that mounts a volume at `/dev`. */
export const launcherPaths = ['/dev/berth-wait', '/.berth-wait'] as const;

/**
 * What the first process of a container is doing:
 * - `launching`: it is still the runtime or the launcher, or is in the middle of an `execve`.
 * - `init`: it is the engine's init process, which runs the launcher as its child.
 * - `command`: it is the container's command.
 */
export type LaunchPhase = 'launching' | 'init' | 'command' | 'exited';

/** PF_FORKNOEXEC: the process has not called `execve` since it was forked. */
const forkedFlag = 0x40;

export async function launchPhase(pid: number): Promise<LaunchPhase> {
  const read = (file: string) => readFile(`/proc/${pid}/${file}`, 'utf8').catch(undefinedIfExited);
  // The order matters: once the flag is cleared, the arguments are no longer those of the runtime.
  const stat = await read('stat');
  const [state, , , , , , flags] = stat?.slice(stat.lastIndexOf(') ') + 2).split(' ') ?? [];
  if (state === undefined || state === 'Z' || state === 'X') return 'exited';
  if ((Number(flags) & forkedFlag) !== 0) return 'launching';
  const commandLine = await read('cmdline');
  if (commandLine === undefined) return 'exited';
  const [first, second, third] = commandLine.split('\0');
  const isLauncher = (path: string | undefined): boolean => launcherPaths.some((each) => each === path);
  if (commandLine === '' || isLauncher(first)) return 'launching';
  return second === '--' && isLauncher(third) ? 'init' : 'command';
}

/** Sets the host name in the UTS namespace of a container. Resolves to false if the process has exited. */
export async function setHostname(
  commands: HostCommands,
  { containerId, pid }: { readonly containerId: string; readonly pid: number },
  hostname: string,
): Promise<boolean> {
  // The namespace is opened before the check, so that a reused PID cannot lead to the host's own namespace.
  await using namespace = await open(`/proc/${pid}/ns/uts`).catch(undefinedIfExited);
  if (namespace === undefined || !(await belongsToContainer(pid, containerId))) return false;
  const write = ['sh', '-c', 'printf %s "$0" > /proc/sys/kernel/hostname', hostname];
  await commands.run('nsenter', [`--uts=/proc/${process.pid}/fd/${namespace.fd}`, '--', ...write]);
  return true;
}

function undefinedIfExited(error: unknown): undefined {
  const { code } = error as NodeJS.ErrnoException;
  if (code !== 'ENOENT' && code !== 'ESRCH') throw error;
}
