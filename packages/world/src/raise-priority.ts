import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { runProcess } from './child-process.ts';

/** A weight counts only among the units of one slice. */
interface CpuShare {
  readonly cpuWeight: number;
  readonly slice: string;
}

/**
 * The priority of servers, agents and the ingress proxy. The kernel gives this nice value about the same weight. The
 * root slice is the one that contains the cgroup of all pods.
 */
export const raisedPriority = { nice: -7, cpuWeight: 500, slice: '-.slice' } as const;
/** The share of a service that nobody has configured. */
const normalShare: CpuShare = { cpuWeight: 100, slice: 'system.slice' };

/**
 * Raises the priority of all threads of a process, so that a busy machine does not delay heartbeats. It requires root
 * and otherwise does nothing. Child processes inherit the priority, unless they start with `normalPriority`.
 */
export function raisePriority(pid: number = process.pid, nice: number = raisedPriority.nice): void {
  // On Linux, a nice value belongs to one thread.
  for (const thread of attempt(() => readdirSync(`/proc/${pid}/task`).map(Number)) ?? [pid])
    attempt(() => getPriority(thread) > nice && setPriority(thread, nice));
  // In the root cgroup, the kernel divides the CPU between sessions first. A session that is shared stays as it is.
  const session = read(`/proc/${pid}/stat`).split(') ').at(-1)?.split(' ')[3];
  if (Number(session) === pid && Number(read(`/proc/${pid}/autogroup`).split(' ').at(-1)) > nice)
    attempt(() => writeFileSync(`/proc/${pid}/autogroup`, String(nice)));
}

/**
 * Raises the priority of a daemon that this process has started, and of its children. Under systemd they also get a scope
 * of their own, because they outlive the service. Rejects if systemd does not create it.
 */
export async function raiseDaemonPriority(name: string, pid: number): Promise<void> {
  const children = read(`/proc/${pid}/task/${pid}/children`).split(' ').filter(Boolean).map(Number);
  for (const each of [pid, ...children]) raisePriority(each);
  const service = serviceOf(pid);
  if (service === undefined) return;
  const pids = [pid, ...children].map(String);
  const request = scopeRequest(`${name}-${pid}.scope`, pids, raisedPriority, service, ['Before']);
  await runProcess('busctl', request, { timeoutMs: 10_000 });
}

/**
 * A command that executes its further arguments without the raised priority of this process: with nice 0, in another
 * session, and outside the service's cgroup. It is empty if the priority is not raised.
 */
export function normalPriority(): readonly string[] {
  const nice = getPriority();
  if (nice >= 0) return [];
  const lowered = ['setsid', 'nice', '-n', String(-nice)];
  const service = serviceOf(process.pid);
  if (service === undefined) return lowered;
  const request = scopeRequest('berth-task-$$.scope', ['$$'], normalShare, service, ['Before', 'BindsTo']);
  // Unlike systemd-run, this leaves the arguments unexpanded, and runs the program even if systemd does not respond.
  const script = `if busctl ${request.map((word) => `"${word}"`).join(' ')} >/dev/null 2>&1; then
  for _ in 1 2 3 4 5 6 7 8 9 10; do grep -q berth-task- /proc/$$/cgroup && break; sleep 0.05; done
fi
exec "$@"`;
  return ['sh', '-c', script, 'sh', ...lowered];
}

/** Gives a child that has just started nice 0, or `nice`, unless this process has a lower priority than that. */
export function lowerPriority(pid: number | undefined, nice = 0): void {
  if (pid !== undefined && getPriority() < nice) attempt(() => setPriority(pid, nice));
}

/** The systemd service of Berth in whose cgroup the process is. */
function serviceOf(pid: number): string | undefined {
  return /\/(berth-(?:server|agent)\.service)$/m.exec(read(`/proc/${pid}/cgroup`))?.[1];
}

/** The arguments of `busctl` that move processes into a new scope. With `Before`, the scope stops after the service. */
function scopeRequest(
  scope: string,
  pids: readonly string[],
  { cpuWeight, slice }: CpuShare,
  service: string,
  dependencies: readonly ('Before' | 'BindsTo')[],
): readonly string[] {
  const properties = [
    ['PIDs', 'au', String(pids.length), ...pids],
    ['CPUWeight', 't', String(cpuWeight)],
    ['Slice', 's', slice],
    ['CollectMode', 's', 'inactive-or-failed'],
    ...dependencies.map((dependency) => [dependency, 'as', '1', service]),
  ];
  const manager = ['org.freedesktop.systemd1', '/org/freedesktop/systemd1', 'org.freedesktop.systemd1.Manager'];
  const call = ['StartTransientUnit', 'ssa(sv)a(sa(sv))', scope, 'fail', String(properties.length)];
  return ['--timeout=5', '--', 'call', ...manager, ...call, ...properties.flat(), '0'];
}

function read(path: string): string {
  return attempt(() => readFileSync(path, 'utf8')) ?? '';
}

/** Undefined if the step is not permitted, the process has exited, or the system has no such file. */
function attempt<T>(step: () => T): T | undefined {
  try {
    return step();
  } catch {
    return undefined;
  }
}
