import { accessSync, constants, existsSync, mkdirSync, realpathSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const writableByOthers = 0o022;
const sticky = 0o1000;

/**
 * Creates the directory of the compile cache: in the installation if the user can write there, or else among the user's
 * caches. Node runs what it finds in the cache, so the result is undefined if another user could change the latter.
 */
export function compileCacheDirectory(
  own: string = fileURLToPath(new URL('../../../node_modules/.cache/berth', import.meta.url)),
  env: NodeJS.ProcessEnv = process.env,
): string | undefined {
  try {
    mkdirSync(dirname(own), { recursive: true, mode: 0o755 });
    mkdirSync(own, { recursive: true, mode: 0o700 });
    accessSync(own, constants.W_OK);
    return own;
  } catch {
    return userDirectory(env);
  }
}

function userDirectory({ XDG_CACHE_HOME: caches = '' }: NodeJS.ProcessEnv): string | undefined {
  try {
    const wanted = join(isAbsolute(caches) ? caches : join(homedir(), '.cache'), 'berth/compile-cache');
    let existing = wanted;
    while (!existsSync(existing)) existing = dirname(existing);
    // With `sudo`, the home directory may be that of another user, where nothing is created.
    if (!isProtected(realpathSync(existing))) return undefined;
    mkdirSync(wanted, { recursive: true, mode: 0o700 });
    const directory = realpathSync(wanted);
    return isProtected(directory) && (statSync(directory).mode & writableByOthers) === 0 ? directory : undefined;
  } catch {
    // The command also runs without a cache.
    return undefined;
  }
}

/** Whether only this user and root can replace the entries of the directory and of its parents. */
function isProtected(directory: string): boolean {
  const { mode, uid } = statSync(directory);
  if (uid !== 0 && uid !== process.geteuid?.()) return false;
  if ((mode & writableByOthers) !== 0 && (mode & sticky) === 0) return false;
  return dirname(directory) === directory || isProtected(dirname(directory));
}
