import { mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { removeEmptyDirectory } from '../machine/empty-directory.ts';

/** The directory of one fork. Disposing removes it. */
export interface ForkDirectory extends Disposable {
  readonly name: string;
}

const codeOf = (error: unknown): string | undefined => (error as NodeJS.ErrnoException).code;

/** Takes the directory `wanted`, or the first free one of `fork-1`, `fork-2`, ..., for this process alone. */
export function claimForkDirectory(parent: string, wanted: string | undefined): ForkDirectory {
  for (let number = 1; ; number++) {
    const name = wanted ?? `fork-${number}`;
    const path = join(parent, name);
    if (claim(parent, path))
      return {
        name,
        [Symbol.dispose]() {
          rmSync(path, { recursive: true, force: true });
          removeEmptyDirectory(parent);
        },
      };
    if (wanted !== undefined) throw new Error(`the fork ${name} is already running; if it is not, remove ${path}`);
  }
}

/** The name of an empty file records the owner. Only one process can rename it to take over from a killed owner. */
function claim(parent: string, path: string): boolean {
  const own = join(path, `pid-${process.pid}`);
  mkdirSync(parent, { recursive: true, mode: 0o700 });
  try {
    if (createExclusively(path)) {
      writeFileSync(own, '');
      return true;
    }
    const owner = readdirSync(path).find((file) => /^pid-\d+$/.test(file));
    if (owner === undefined || isRunning(Number(owner.slice('pid-'.length)))) return false;
    renameSync(join(path, owner), own);
    return true;
  } catch (error) {
    // Another fork has just exited, or has taken the directory over.
    if (codeOf(error) === 'ENOENT') return false;
    throw error;
  }
}

function createExclusively(path: string): boolean {
  try {
    mkdirSync(path, { mode: 0o700 });
    return true;
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return false;
    throw error;
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return codeOf(error) !== 'ESRCH';
  }
}
