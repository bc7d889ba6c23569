import { isMainThread } from 'node:worker_threads';

/**
 * Loaded into a process before anything else (`--import`): measures how much processor time its main thread spends without looking whether
 * somebody has come, which is how long `/livez` has to wait where nothing else runs. Any message asks for what was found since the last one.
 */
export interface TurnReport {
  /** Processor time, not time on the clock: what other processes do does not count. */
  readonly longestMs: number;
  /** Of the whole process, as the kernel counts it. */
  readonly residentBytes: number;
  /** Texts that the thread for large bodies has read or refused, since the process began. */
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
