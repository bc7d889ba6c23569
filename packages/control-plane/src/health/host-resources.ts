import { statfs } from 'node:fs/promises';
import { getHeapStatistics } from 'node:v8';

/** The port through which a server measures its own disk and memory. */
export interface HostResources {
  disk(path: string): Promise<{ readonly freeBytes: number; readonly totalBytes: number }>;
  heap(): { readonly usedBytes: number; readonly limitBytes: number };
}

export const hostResources: HostResources = {
  async disk(path) {
    const { bavail, blocks, bsize } = await statfs(path);
    return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
  },
  heap() {
    const { heap_size_limit: limitBytes, used_heap_size: usedBytes } = getHeapStatistics();
    return { usedBytes, limitBytes };
  },
};
