import { spawnSync } from 'node:child_process';
import { existsSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

/** After this time, Git counts as unable to answer. */
const timeoutMs = 10_000;
const outputBytesMax = 64 * 2 ** 20;

/**
 * Whether one of the files at a path is not tracked by Git, or is not readable for all users. A link counts as the file
 * to which it leads. Without Git, all files are private. A conversion cannot wait, so Git runs synchronously.
 */
export function hasPrivateFiles(path: string, names: readonly string[] | undefined): boolean {
  const facts = statSync(path, { throwIfNoEntry: false });
  if (facts === undefined || !isOpen(facts.mode)) return true;
  const real = realpathSync(path);
  const [directory, pattern] = names === undefined ? [dirname(real), basename(real)] : [real, '.'];
  const tracked = trackedFiles(directory, pattern);
  return (names ?? [pattern]).some((name) => {
    const file = join(directory, name);
    const target = statSync(file, { throwIfNoEntry: false });
    // A copy leaves out whatever is not a file.
    if (target?.isFile() !== true) return false;
    if (realpathSync(file) !== file) return hasPrivateFiles(file, undefined);
    return !tracked.has(name.normalize()) || !isOpen(target.mode);
  });
}

const isOpen = (mode: number): boolean => (mode & 0o004) !== 0;

function trackedFiles(directory: string, pattern: string): ReadonlySet<string> {
  if (!isInCheckout(directory)) return new Set();
  const args = ['-C', directory, '--literal-pathspecs', 'ls-files', '-z', '--recurse-submodules', '--', pattern];
  const { status, stdout } = spawnSync('git', args, {
    encoding: 'utf8',
    maxBuffer: outputBytesMax,
    timeout: timeoutMs,
  });
  return new Set(status === 0 ? stdout.normalize().split('\0') : []);
}

function isInCheckout(directory: string): boolean {
  return existsSync(join(directory, '.git')) || (directory !== dirname(directory) && isInCheckout(dirname(directory)));
}
