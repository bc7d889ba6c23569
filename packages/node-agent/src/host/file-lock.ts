import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, fstatSync, openSync, statSync } from 'node:fs';

/** The exit code of `flock` when another process holds the lock. */
const takenCode = 1;
const timeoutMs = 30_000;

/**
 * Locks a file exclusively. Returns undefined if another process holds the lock. The lock belongs to the open file
 * (flock(2)), so it outlives the `flock` command, and the kernel releases it as soon as this process exits.
 */
export async function lockFile(path: string): Promise<Disposable | undefined> {
  const fd = openSync(path, 'a', 0o600);
  try {
    if ((await isTaken(fd)) || !isStillThere(fd, path)) {
      closeSync(fd);
      return undefined;
    }
  } catch (error) {
    closeSync(fd);
    throw error;
  }
  return { [Symbol.dispose]: () => closeSync(fd) };
}

async function isTaken(fd: number): Promise<boolean> {
  const child = spawn('flock', ['-n', '3'], { stdio: ['ignore', 'ignore', 'pipe', fd] });
  let errors = '';
  child.stderr?.on('data', (chunk: Buffer) => {
    errors += chunk;
  });
  const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs);
  const [code, signal] = await once(child, 'close').finally(() => clearTimeout(timer));
  if (code === 0 || code === takenCode) return code === takenCode;
  const ending = code === null ? `ended by ${signal}` : `exit code ${code}`;
  const how = child.killed ? `did not finish within ${timeoutMs / 1000} s` : ending;
  throw new Error(['flock', how, errors.trim()].filter(Boolean).join(': '));
}

/** Cleanup removes the file, and a lock on a removed file excludes no other process. */
function isStillThere(fd: number, path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.ino === fstatSync(fd).ino;
}
