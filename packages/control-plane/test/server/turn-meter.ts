import { isMainThread } from 'node:worker_threads';

/**
 * Preloaded with `--import`. Measures the longest CPU time that the main thread spends without yielding to the event
 * loop, which is how long `/livez` waits on an idle machine. Any IPC message requests a report and resets the
 * measurement.
 */
export interface TurnReport {
  /** CPU time, not wall time, so that other processes do not count. */
  readonly longestMs: number;
  /** Of the whole process, as the kernel counts it. */
  readonly residentBytes: number;
  /** The bodies that the worker thread has decoded or rejected since the process started. */
  readonly textsReadAside: number;
}

const lookEveryMs = 1;

function spentMs(): number {
  const { system, user } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

function measure(): void {
  let before = spentMs();
  let longestMs = 0;
  setInterval(() => {
    const now = spentMs();
    longestMs = Math.max(longestMs, now - before);
    before = now;
  }, lookEveryMs).unref();

  let textsReadAside = 0;
  process.on('worker', (thread) => {
    if (thread.threadName === 'bodies') thread.on('message', () => textsReadAside++);
  });

  process.on('message', () => {
    process.send?.({ longestMs, residentBytes: process.memoryUsage.rss(), textsReadAside } satisfies TurnReport);
    longestMs = 0;
  });
  process.channel?.unref();
}

// Every thread of the process loads this file.
if (isMainThread) measure();
