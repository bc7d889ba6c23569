import { readFileSync } from 'node:fs';

const clockTickMs = 10;

/** The resource usage of a set of processes. */
export interface Usage {
  /** The CPU time so far, with that of the child processes that have exited. */
  cpuMs(): number;
  /** The proportional set size. */
  memoryMb(): number;
}

export function usageOf(pids: readonly (number | undefined)[]): Usage {
  const sum = (file: string, read: (text: string) => number): number =>
    pids.reduce<number>((total, pid) => total + read(readFileSync(`/proc/${pid}/${file}`, 'utf8')), 0);
  const cpuTicks = (stat: string): number => {
    const fields = stat.slice(stat.lastIndexOf(') ') + 2).split(' ');
    return fields.slice(11, 15).reduce((total, ticks) => total + Number(ticks), 0);
  };
  return {
    cpuMs: () => sum('stat', cpuTicks) * clockTickMs,
    memoryMb: () => sum('smaps_rollup', (text) => Number(/^Pss: +(\d+)/m.exec(text)?.[1])) / 1024,
  };
}

/** The CPU time of this process's children that have exited. */
export function childrenCpuMs(): number {
  const stat = readFileSync('/proc/self/stat', 'utf8');
  const [user, system] = stat
    .slice(stat.lastIndexOf(') ') + 2)
    .split(' ')
    .slice(13, 15);
  return (Number(user) + Number(system)) * clockTickMs;
}
