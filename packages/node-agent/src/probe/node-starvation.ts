import { readKernelFile } from '../host/kernel-files.ts';

/** The kernel's counters of the whole machine, in milliseconds since its boot. */
export interface LoadReading {
  readonly atMs: number;
  /** Averages over all CPUs. `stolenMs` is the time in which the hypervisor ran another machine. */
  readonly busyMs: number;
  readonly stolenMs: number;
  /** For how long tasks have waited for each resource. Undefined if the kernel does not count that. */
  readonly waitedMs: Readonly<Record<Resource, number | undefined>>;
}

type Resource = 'cpu' | 'io' | 'memory';

const titles: Readonly<Record<Resource, string>> = { cpu: 'a CPU', io: 'a disk', memory: 'memory' };
const msPerTick = 10;
/** A node is starved if tasks wait for this share of the time. */
const waitedShareMin = 0.5;
/** A container at its own CPU limit waits too, but leaves the CPUs idle. */
const busyShareMin = 0.75;

/** Reads the pressure stall information, or without it the scheduler's statistics. */
export async function readLoad(
  atMs: number,
  read: (path: string) => Promise<string> = readKernelFile,
): Promise<LoadReading> {
  const optional = (path: string): Promise<string> => read(path).catch(() => '');
  const pressureOf = async (resource: Resource): Promise<number | undefined> => {
    const micros = /^some .*total=(\d+)$/m.exec(await optional(`/proc/pressure/${resource}`))?.[1];
    return micros === undefined ? undefined : Number(micros) / 1_000;
  };
  const stat = await read('/proc/stat');
  const cpus = stat.match(/^cpu\d/gm)?.length ?? 1;
  const times = (stat.split('\n', 1)[0] ?? '')
    .split(/\s+/)
    .slice(1)
    .map((ticks) => (Number(ticks) * msPerTick) / cpus);
  const [user = 0, nice = 0, system = 0, , ioWait = 0, interrupts = 0, softInterrupts = 0, stolenMs = 0] = times;
  return {
    atMs,
    busyMs: user + nice + system + interrupts + softInterrupts + stolenMs,
    stolenMs,
    waitedMs: {
      cpu: (await pressureOf('cpu')) ?? runDelayMs(await optional('/proc/schedstat')),
      io: (await pressureOf('io')) ?? ioWait,
      memory: await pressureOf('memory'),
    },
  };
}

/** The eighth number of each CPU is the time that tasks have spent in its queue, in nanoseconds. */
function runDelayMs(schedstat: string): number | undefined {
  const delays = (schedstat.match(/^cpu\d.*/gm) ?? []).map((line) => Number(line.split(' ')[8]));
  return delays.length === 0 ? undefined : delays.reduce((sum, nanos) => sum + nanos) / delays.length / 1e6;
}

/** What the node lacked between two readings, such as `a CPU`. Without a count of the waits, busy CPUs suffice. */
export function starvedOf(before: LoadReading, after: LoadReading): string | undefined {
  const shareOf = (count: (reading: LoadReading) => number | undefined): number | undefined => {
    const [from, to] = [count(before), count(after)];
    return from === undefined || to === undefined ? undefined : (to - from) / (after.atMs - before.atMs);
  };
  const waited = (resource: Resource) => shareOf(({ waitedMs }) => waitedMs[resource]);
  const isBusy = (shareOf(({ busyMs }) => busyMs) ?? 0) >= busyShareMin;
  const shares: Readonly<Record<Resource, number>> = {
    memory: waited('memory') ?? 0,
    cpu: isBusy ? (waited('cpu') ?? 1) + (shareOf(({ stolenMs }) => stolenMs) ?? 0) : 0,
    io: waited('io') ?? 0,
  };
  const lacking = (['memory', 'cpu', 'io'] as const).filter((each) => shares[each] >= waitedShareMin);
  return lacking.map((each) => titles[each])[0];
}
