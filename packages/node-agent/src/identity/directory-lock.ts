import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { lockFile } from '../host/file-lock.ts';

/** Locks a data directory until disposal or process exit. Rejects if another agent holds the lock. */
export async function lockDataDirectory(dataDir: string): Promise<Disposable> {
  await mkdir(dataDir, { recursive: true, mode: 0o700 });
  const lock = await lockFile(join(dataDir, 'agent.lock'));
  if (lock !== undefined) return lock;
  throw new Error(
    `another agent is running with the data directory ${dataDir}: stop it first, or give this one its own --name and --data-dir`,
  );
}
