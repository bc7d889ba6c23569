import { expect, test } from 'vitest';
import { mainThreadEngine } from '../../src/scheduling/main-thread-engine.ts';
import { standardSchedulers } from '../../src/scheduling/placement-engine.ts';

test.each([
  { cpuMs: 1, needsThread: false },
  { cpuMs: 60, needsThread: true },
])(
  'steps that last seconds and use $cpuMs ms of CPU time need a thread: $needsThread',
  async ({ cpuMs, needsThread }) => {
    let [clockReads, cpuReads, isSlow] = [0, 0, false];
    const thread = { cpuMs: () => cpuMs * cpuReads++, runFor: () => true };
    const clock = { monotonicMs: () => 1_000 * clockReads++, wallMs: () => 0, thread };
    await using engine = mainThreadEngine(standardSchedulers, clock, () => (isSlow = true));
    for (let step = 0; step < 2; step++) await engine.step({ changes: [], decisions: 1, reviews: 0 });
    expect(isSlow).toBe(needsThread);
  },
);
