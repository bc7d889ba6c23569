import { open } from 'node:fs/promises';

/** Makes directory entries durable: a synced file can still lose its name when the machine crashes. */
export async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}
