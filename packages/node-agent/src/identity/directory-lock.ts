import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { lockFile } from '../host/file-lock.ts';

/** Keeps other agents out of a data directory until it is disposed of or this process ends. Rejects when another agent has it. */
export async function lockDataDirectory(dataDir: string): Promise<Disposable> {
  await mkdir(dataDir, { recursive: true, mode: 0o700 });
  const lock = await lockFile(join(dataDir, 'agent.lock'));
  if (lock !== undefined) return lock;
  throw new Error(
    `another agent is running with the data directory ${dataDir}: stop it first, or give this one its own --name and --data-dir`,
  );
}
