import { readFileSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';

/** After reading for this long, all readers wait for the next turn of the event loop. */
const sliceMs = 2;

let spentMs = 0;
let pause: Promise<void> | undefined;

/**
 * Reads a small file of `/proc`, `/sys` or a cgroup on this thread. Such a file never waits for a disk, and the four
 * round trips through the thread pool would cost much more than the read. Do not use it for a file that can be long,
 * such as `/proc/net/tcp`, or that waits for a busy lock, such as `/proc/PID/cmdline` and `/proc/PID/cgroup`.
 */
export async function readKernelFile(path: string): Promise<string> {
  while (spentMs > sliceMs) {
    pause ??= nextTurn().then(() => {
      spentMs = 0;
      pause = undefined;
    });
    await pause;
  }
  const startedMs = performance.now();
  try {
    return readFileSync(path, 'utf8');
  } finally {
    spentMs += performance.now() - startedMs;
  }
}
