import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { median } from './row.ts';

const writes = 200;
const block = Buffer.alloc(4096, 's');

/** The lower bound of any engine's write latency: the median milliseconds to append 4 KiB to a file and sync it. */
export async function diskSyncMs(directory: string): Promise<number> {
  const path = join(directory, 'sync-latency');
  const file = await open(path, 'w');
  try {
    const took: number[] = [];
    for (let write = 0; write < writes; write++) {
      const beganMs = performance.now();
      await file.write(block);
      await file.datasync();
      took.push(performance.now() - beganMs);
    }
    return median(took);
  } finally {
    await file.close();
    await rm(path);
  }
}
