// What `/proc` says about a process (proc(5)). The reads are synchronous, so that a signal can follow them at once.
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { constants } from 'node:os';

export interface ProcessFacts {
  readonly pid: number;
  /** Distinguishes the process from a later one with its PID. */
  readonly startTicks: string;
  /** `S` while it sleeps, `T` while it is stopped, and `Z` from its end until its parent has reaped it. */
  readonly state: string;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
}

/** Undefined once the process has been reaped. */
export function processFacts(pid: number): ProcessFacts | undefined {
  const stat = unlessEnded(() => readFileSync(`/proc/${pid}/stat`, 'utf8'));
  return stat ? parseStat(pid, stat) : undefined;
}

export function parseStat(pid: number, stat: string): ProcessFacts {
  // The name before these fields can have any characters.
  const fields = stat.slice(stat.lastIndexOf(') ') + 2).split(' ');
  const [parent = 0, group = 0, session = 0] = fields.slice(1, 4).map(Number);
  return { pid, state: fields[0] ?? '', parent, group, session, startTicks: fields[19] ?? '' };
}

/** The present facts of the same process. */
export function currentFacts({ pid, startTicks }: ProcessFacts): ProcessFacts | undefined {
  const facts = processFacts(pid);
  return facts?.startTicks === startTicks ? facts : undefined;
}

/** Whether no thread can run, and so none can start a child. */
export function isStopped({ pid }: ProcessFacts): boolean {
  return threadsOf(pid).every((thread) => ['T', 't', 'Z', 'X'].includes(processFacts(thread)?.state ?? 'X'));
}

/**
 * With the zombies, and the oldest first. It is complete only for a stopped process. Undefined if the process has ended,
 * or the kernel does not list children.
 */
export function childrenOf({ pid }: ProcessFacts): readonly ProcessFacts[] | undefined {
  const lists = unlessEnded(() =>
    readdirSync(`/proc/${pid}/task`).map((thread) => readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8')),
  );
  return lists?.flatMap((list) => list.match(/\d+/g) ?? []).flatMap((child) => processFacts(Number(child)) ?? []);
}

/** What the process does with a signal. */
export function dispositionOf({ pid }: ProcessFacts, signal: NodeJS.Signals): 'caught' | 'ignored' | 'default' {
  const status = unlessEnded(() => readFileSync(`/proc/${pid}/status`, 'utf8')) ?? '';
  const isIn = (mask: string): boolean => {
    const bits = BigInt(`0x${new RegExp(`^${mask}:\\s+(\\w+)$`, 'm').exec(status)?.[1] ?? 0}`);
    return ((bits >> BigInt(constants.signals[signal] - 1)) & 1n) === 1n;
  };
  return isIn('SigCgt') ? 'caught' : isIn('SigIgn') ? 'ignored' : 'default';
}

/** Whether a thread is blocked in a call such as `waitpid`. */
export function waitsForChild({ pid }: ProcessFacts): boolean {
  const placeOf = (thread: number) => unlessEnded(() => readFileSync(`/proc/${pid}/task/${thread}/wchan`, 'utf8'));
  return threadsOf(pid).some((thread) => /^(?:do_wait|kernel_wait)/.test(placeOf(thread) ?? ''));
}

/** Whether the child's standard output or error is a pipe that the parent has opened for it. */
export function readsOutputOf(parent: ProcessFacts, child: ProcessFacts): boolean {
  const fileOf = ({ pid }: ProcessFacts, number: string) =>
    unlessEnded(() => readlinkSync(`/proc/${pid}/fd/${number}`));
  const outputsOf = (process: ProcessFacts) => ['1', '2'].map((number) => fileOf(process, number));
  const inherited = outputsOf(parent);
  const pipes = outputsOf(child).filter((file) => file?.startsWith('pipe:') && !inherited.includes(file));
  const numbers = unlessEnded(() => readdirSync(`/proc/${parent.pid}/fd`)) ?? [];
  return pipes.length > 0 && numbers.some((number) => pipes.includes(fileOf(parent, number)));
}

/** Does nothing if the process has ended, even if another has its PID. */
export function sendSignal(target: ProcessFacts, signal: NodeJS.Signals): void {
  if (currentFacts(target) !== undefined) unlessEnded(() => process.kill(target.pid, signal));
}

function threadsOf(pid: number): readonly number[] {
  return (unlessEnded(() => readdirSync(`/proc/${pid}/task`)) ?? []).map(Number);
}

export function unlessEnded<T>(call: () => T): T | undefined {
  try {
    return call();
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw error;
  }
}
