import { setTimeout as pause } from 'node:timers/promises';
import { inspect } from 'node:util';

export interface WaitOptions<T> {
  /** Describes the condition, for the timeout error. */
  readonly what: string;
  readonly withinMs: number;
  poll(): Promise<T> | T;
  condition(seen: T): boolean;
}

/**
 * The delay between polls is twice the duration of a poll, within these bounds. Most polls start a process, which
 * competes for CPU with the awaited work.
 */
const [pauseMsMin, pauseMsMax] = [50, 300];

/**
 * Polls until the condition holds and returns the value. A poll that throws is retried. The timeout error includes the
 * last value or error.
 */
export async function until<T>({ what, withinMs, poll, condition }: WaitOptions<T>): Promise<T> {
  const deadline = performance.now() + withinMs;
  let last = 'nothing';
  for (;;) {
    const begin = performance.now();
    try {
      const seen = await poll();
      if (condition(seen)) return seen;
      last = typeof seen === 'string' ? seen : inspect(seen, { depth: 6, breakLength: 120 });
    } catch (error) {
      last = String(error);
    }
    if (performance.now() > deadline) throw new Error(`${what}: not within ${seconds(withinMs)}; last seen: ${last}`);
    await pause(Math.min(Math.max(2 * (performance.now() - begin), pauseMsMin), pauseMsMax));
  }
}

/** `12.3 s` */
export function seconds(milliseconds: number): string {
  return `${(milliseconds / 1000).toFixed(1)} s`;
}

/** How long something took, in milliseconds. */
export async function elapsed(work: () => Promise<unknown>): Promise<number> {
  const begin = performance.now();
  await work();
  return performance.now() - begin;
}
