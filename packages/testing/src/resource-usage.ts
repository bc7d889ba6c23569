import { existsSync, readFileSync } from 'node:fs';

export interface Usage {
  readonly wallSeconds: number;
  /** Of all threads, and of the child processes that have exited. */
  readonly cpuSeconds: number;
  /** The part of `wallSeconds` in which the main thread was ready to run, but other threads had the CPUs. */
  readonly queuedSeconds: number;
}

/** The fields of a file in `/proc`, after the name of the process, which may contain spaces. */
function fieldsOf(path: string): readonly string[] {
  return existsSync(path)
    ? readFileSync(path, 'utf8')
        .replace(/^.*\) /, '')
        .split(' ')
    : [];
}

/** What this process has used so far. Only Linux reports the children and the queue. */
export function resourceUsage(): Usage {
  const { system, user } = process.cpuUsage();
  const [childUserTicks = 0, childSystemTicks = 0] = fieldsOf('/proc/self/stat').slice(13);
  const [, queuedNs = 0] = fieldsOf('/proc/self/schedstat');
  return {
    wallSeconds: performance.now() / 1000,
    cpuSeconds: (user + system) / 1e6 + (Number(childUserTicks) + Number(childSystemTicks)) / 100,
    queuedSeconds: Number(queuedNs) / 1e9,
  };
}

/** What this process has used so far while at least one server was starting. */
export const serverStarts = { wallSeconds: 0, cpuSeconds: 0 };

let starting = 0;
let began: Usage;

/** Counts the time of `start` as "starting servers" in the summary of a test run. */
export async function startingServer<T>(start: () => Promise<T>): Promise<T> {
  if (starting++ === 0) began = resourceUsage();
  try {
    return await start();
  } finally {
    if (--starting === 0) {
      const now = resourceUsage();
      serverStarts.wallSeconds += now.wallSeconds - began.wallSeconds;
      serverStarts.cpuSeconds += now.cpuSeconds - began.cpuSeconds;
    }
  }
}
