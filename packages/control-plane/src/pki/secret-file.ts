import { mkdir, readFile, rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import { writeFileAtomically } from '@berth/world';

/** Replaces a file atomically and durably. The file is never readable by anyone but its owner. */
export async function writeSecretFile(path: string, contents: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  await writeFileAtomically(path, contents, { durable: true, concurrent: true });
}

/** Undefined when there is no such file. */
export async function readFileIfPresent(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/** Renames a file that is about to be replaced, so that an operator can still look at it. Resolves to its new path. */
export async function setAside(path: string, suffix = 'damaged'): Promise<string> {
  await rename(path, `${path}.${suffix}`);
  return `${path}.${suffix}`;
}

/** Returns the result of `parse`, or undefined if it throws. */
export function unlessUnreadable<T>(parse: () => T): T | undefined {
  try {
    return parse();
  } catch {
    return undefined;
  }
}
