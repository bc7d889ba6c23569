import { randomUUID } from 'node:crypto';
import { renameSync, writeFileSync } from 'node:fs';
import { open, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';

/** The suffix of the temporary file during a write. A killed process can leave it behind. */
export const unfinishedSuffix = '.new';

export interface AtomicWriteOptions {
  /** 0600 by default. */
  readonly mode?: number;
  /** The new content survives a power failure once the call has returned. */
  readonly durable?: boolean;
  /** Several writes to the path may overlap. No later write then replaces the temporary file of a killed process. */
  readonly concurrent?: boolean;
}

/** Readers see the old content or all of the new. If the write fails or `content` throws, the old content stays. */
export async function writeFileAtomically(
  path: string,
  content: string | Uint8Array | Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  options: AtomicWriteOptions = {},
): Promise<void> {
  const { durable = false, mode = 0o600 } = options;
  const temporary = temporaryPath(path, options);
  try {
    await writeFile(temporary, content, { mode, flush: durable });
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => undefined);
    throw error;
  }
  if (!durable) return;
  await using directory = await open(dirname(path), 'r');
  await directory.sync();
}

/** For the small files of commands. */
export function writeFileAtomicallySync(
  path: string,
  content: string,
  options: Omit<AtomicWriteOptions, 'durable'> = {},
): void {
  const temporary = temporaryPath(path, options);
  writeFileSync(temporary, content, { mode: options.mode ?? 0o600 });
  renameSync(temporary, path);
}

function temporaryPath(path: string, { concurrent = false }: AtomicWriteOptions): string {
  return `${path}${concurrent ? `.${randomUUID()}` : ''}${unfinishedSuffix}`;
}
