// A setup file. It measures each test file for the summary of the run and for the recorded durations.
import { resourceUsage, serverStarts } from '@berth/testing';
import { afterAll, beforeAll } from 'vitest';

/** In seconds. The four parts can exceed `wall`, because threads and child processes compute at the same time. */
export interface FileTimes {
  readonly wall: number;
  readonly loading: number;
  readonly servers: number;
  readonly waiting: number;
  readonly computing: number;
  /** The larger of the file's CPU time and the time that it would take if it never waited for a CPU. */
  readonly duration: number;
}

declare module 'vitest' {
  interface TaskMeta {
    times?: FileTimes;
  }
}

/** A clock and a CPU time that stand still while a server starts. */
function reading() {
  const usage = resourceUsage();
  const [clock, cpu] = [usage.wallSeconds - serverStarts.wallSeconds, usage.cpuSeconds - serverStarts.cpuSeconds];
  return { ...usage, clock, cpu };
}

const start = reading();
let loaded = start;

beforeAll(() => {
  loaded = reading();
});

// biome-ignore lint/correctness/noEmptyPattern: Vitest requires a pattern as the first parameter.
afterAll(({}, file) => {
  const end = reading();
  const wall = end.wallSeconds - start.wallSeconds;
  const computing = end.cpu - loaded.cpu;
  file.meta.times = {
    wall,
    loading: loaded.clock - start.clock,
    servers: Math.max(0, wall - (end.clock - start.clock)),
    waiting: Math.max(0, end.clock - loaded.clock - computing),
    computing,
    duration: Math.max(end.cpuSeconds - start.cpuSeconds, wall - (end.queuedSeconds - start.queuedSeconds)),
  };
});
