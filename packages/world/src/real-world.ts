import { randomBytes, randomInt, randomUUID } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import { setTimeout as sleepMs } from 'node:timers/promises';
import { realThread } from './thread-control.ts';
import type { World } from './world.ts';

/** The longest delay that Node.js supports, about 24.8 days. A longer one would fire after 1 ms. */
export const timerMsMax: number = 2 ** 31 - 1;

/** The production implementation: the system clock, the event loop and the kernel's random numbers. */
export const realWorld: World = {
  clock: {
    monotonicMs: () => performance.now(),
    wallMs: () => Date.now(),
    thread: realThread,
  },
  timers: {
    after,
    soon: (run) => void setImmediate(run),
    every(intervalMs, run) {
      if (intervalMs > timerMsMax) return everyLong(intervalMs, run);
      const timer = setInterval(run, intervalMs);
      return { [Symbol.dispose]: () => clearInterval(timer) };
    },
    async sleep(delayMs, signal) {
      const options = signal === undefined ? undefined : { signal };
      let leftMs = delayMs;
      for (; leftMs > timerMsMax; leftMs -= timerMsMax) await sleepMs(timerMsMax, undefined, options);
      await sleepMs(leftMs, undefined, options);
    },
  },
  random: {
    bytes: (count) => randomBytes(count),
    integer: (below) => randomInt(below),
    uuid: () => randomUUID(),
  },
};

function after(delayMs: number, run: () => void): Disposable {
  let timer: NodeJS.Timeout;
  const wait = (leftMs: number): void => {
    timer = leftMs > timerMsMax ? setTimeout(wait, timerMsMax, leftMs - timerMsMax) : setTimeout(run, leftMs);
  };
  wait(delayMs);
  return { [Symbol.dispose]: () => clearTimeout(timer) };
}

function everyLong(intervalMs: number, run: () => void): Disposable {
  const again = (): void => {
    timer = after(intervalMs, again);
    run();
  };
  let timer = after(intervalMs, again);
  return { [Symbol.dispose]: () => timer[Symbol.dispose]() };
}
