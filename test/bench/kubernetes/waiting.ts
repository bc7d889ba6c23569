import { setTimeout as sleep } from 'node:timers/promises';

const timeoutMs = 900_000;
const interruption = new AbortController();

/** Makes every request and wait fail from now on, so that their callers stop what they have started. */
export function interrupt(reason: unknown): void {
  interruption.abort(reason);
}

export function throwIfInterrupted(): void {
  interruption.signal.throwIfAborted();
}

export async function pause(ms: number): Promise<void> {
  await sleep(ms, undefined, { signal: interruption.signal }).catch(throwIfInterrupted);
}

/** Cleanup passes a `wait` that cannot be interrupted. */
export async function until(
  holds: () => boolean | Promise<boolean>,
  everyMs = 10,
  wait: typeof pause = pause,
): Promise<void> {
  for (const endMs = performance.now() + timeoutMs; !(await holds()); await wait(everyMs))
    if (performance.now() > endMs) throw new Error(`timed out waiting for ${holds}`);
}

export async function inParallel(count: number, width: number, work: (at: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: width }, worker));
}
