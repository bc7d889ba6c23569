// Where the paths of stored settings and of release records begin.
import { baseName, dirName, pathBelow, resolvePath } from '../syntax/file-path.ts';
import type { ProjectFiles } from './project-files.ts';

/** An absolute path without the symbolic links among its directories. It need not exist. */
export function canonicalPath(path: string, files: ProjectFiles): string {
  const directory = dirName(path);
  if (directory === path) return path;
  return resolvePath(files.realPath?.(directory) ?? canonicalPath(directory, files), baseName(path));
}

/**
 * The nearest Git checkout that has all of these absolute paths, or else the first. So a submodule is the root only if
 * the Compose files are in it.
 */
export function checkoutRoot(paths: readonly string[], files: ProjectFiles): string | undefined {
  const [first = '/', ...others] = paths.map((path) => canonicalPath(path, files));
  let nearest: string | undefined;
  for (let each = dirName(first); each !== '/'; each = dirName(each)) {
    if (files.kindOf(`${each}/.git`) === undefined) continue;
    if (others.every((path) => pathBelow(each, path) !== undefined)) return each;
    nearest ??= each;
  }
  return nearest;
}

interface RootRequest {
  /** The Compose files. */
  readonly paths: readonly string[];
  /** The absolute working directory. */
  readonly directory: string;
  /** The directory in which the stored Compose files were found. */
  readonly storedRoot?: string | undefined;
}

/**
 * The absolute directories in which a stored path may begin. New paths begin in the first. Without Git, only stored
 * Compose files fix the root, so a path may also begin in the project directory.
 */
export function projectRoots(
  { directory, paths, storedRoot }: RootRequest,
  files: ProjectFiles,
): readonly [string, string] {
  const [main = resolvePath(directory, 'compose.yaml'), ...others] = paths.map((path) => resolvePath(directory, path));
  const dir = dirName(canonicalPath(main, files));
  const root = checkoutRoot([main, ...others], files) ?? (pathBelow(directory, dir) === undefined ? dir : directory);
  return [storedRoot === undefined ? root : resolvePath(directory, storedRoot), checkoutRoot([main], files) ?? dir];
}
