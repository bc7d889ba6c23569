import { setTimeout as sleep } from 'node:timers/promises';

export interface ProcessUsage {
  /** The proportional set size, with mapped code and mapped database files. A MB is 1,000,000 bytes. */
  readonly totalMb: number;
  /** The part of it that the kernel cannot drop. */
  readonly anonymousMb: number;
  readonly cpuMs: number;
}

/** Sums over the processes and their descendants. `pids` is expanded by the shell. */
export async function processUsage(shell: (commands: string) => Promise<string>, pids: string): Promise<ProcessUsage> {
  const printed = await shell(`
    show() {
      for pid; do
        cat /proc/$pid/smaps_rollup && sed 's/.*) //' /proc/$pid/stat | awk '{ print "Ticks:", $12 + $13 + $14 + $15 }'
        show $(cat /proc/$pid/task/*/children)
      done
    }
    show ${pids} 2>/dev/null || true`);
  const sum = (field: string): number =>
    printed.matchAll(new RegExp(`^${field}: +(\\d+)`, 'gm')).reduce((total, [, value]) => total + Number(value), 0);
  const megabytes = (field: string): number => Math.round((sum(field) * 1024) / 1e6);
  if (sum('Pss') === 0) throw new Error(`the processes ${pids} do not run`);
  return { totalMb: megabytes('Pss'), anonymousMb: megabytes('Anonymous'), cpuMs: sum('Ticks') * 10 };
}

/** Waits for `seconds`, and then measures for as long. */
export async function idleUsage(measure: () => Promise<ProcessUsage>, seconds: number): Promise<string> {
  await sleep(seconds * 1_000);
  const before = await measure();
  await sleep(seconds * 1_000);
  const { anonymousMb, cpuMs, totalMb } = await measure();
  return `${totalMb} MB, ${anonymousMb} MB anonymous, ${((cpuMs - before.cpuMs) / seconds / 10).toFixed(2)} % of a core`;
}
