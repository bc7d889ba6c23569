import { mkdir, rm, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { run } from '../backup-fixture.ts';

export interface SmallDisk extends AsyncDisposable {
  /** Writes a file that leaves only these bytes free. */
  fill(freeBytes: number): Promise<void>;
  /** Deletes that file. */
  free(): Promise<void>;
}

/** Mounts a file system of 32 MiB. */
export async function mountSmallDisk(path: string): Promise<SmallDisk> {
  const filler = join(path, '.filler');
  await mkdir(path, { recursive: true });
  await run('mount', ['-t', 'tmpfs', '-o', 'size=32m', 'none', path]);
  return {
    async fill(freeBytes) {
      const { bavail, bsize } = await statfs(path);
      await writeFile(filler, Buffer.alloc(bavail * bsize - freeBytes));
    },
    free: () => rm(filler),
    [Symbol.asyncDispose]: async () => void (await run('umount', ['-l', path])),
  };
}
