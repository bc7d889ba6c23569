import type { Timers } from './timers.ts';

/** Timers that track which of them are pending, to detect leaks at shutdown. */
export interface CountedTimers extends Timers {
  /** The call site that started each pending timer. */
  readonly open: readonly string[];
}

export function countedTimers(timers: Timers): CountedTimers {
  const open = new Set<{ readonly place: string }>();
  const begin = (): { readonly place: string; end(): void } => {
    const timer = { place: callerLine(), end: () => void open.delete(timer) };
    open.add(timer);
    return timer;
  };
  return {
    get open() {
      return [...open].map(({ place }) => place);
    },
    after(delayMs, run) {
      const timer = begin();
      const running = timers.after(delayMs, () => {
        timer.end();
        run();
      });
      return disposing(running, timer);
    },
    soon: (run) => timers.soon(run),
    every: (intervalMs, run) => disposing(timers.every(intervalMs, run), begin()),
    async sleep(delayMs, signal) {
      const timer = begin();
      await timers.sleep(delayMs, signal).finally(timer.end);
    },
  };
}

function disposing(running: Disposable, timer: { end(): void }): Disposable {
  return {
    [Symbol.dispose]() {
      running[Symbol.dispose]();
      timer.end();
    },
  };
}

function callerLine(): string {
  const lines = (new Error('started here').stack ?? '').split('\n').slice(1);
  return (lines.find((line) => !line.includes('counted-timers')) ?? '').trim();
}
