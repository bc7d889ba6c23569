import type { Origin } from '../document/compose-value.ts';
import type { Variables } from '../document/interpolation.ts';

/** POSIX paths. Project paths may be relative to the working directory. */

export function isAbsolute(path: string): boolean {
  return path.startsWith('/');
}

export function dirName(path: string): string {
  const end = path.lastIndexOf('/');
  return end < 0 ? '.' : end === 0 ? '/' : path.slice(0, end);
}

export function baseName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

/** Resolves `path` against `dir` and normalizes it. */
export function resolvePath(dir: string, path: string): string {
  const whole = isAbsolute(path) ? path : `${dir}/${path}`;
  const steps: string[] = [];
  for (const step of whole.split('/')) {
    if (step === '' || step === '.') continue;
    if (step !== '..' || steps.length === 0 || steps.at(-1) === '..') steps.push(step);
    else steps.pop();
  }
  if (isAbsolute(whole)) return `/${steps.filter((step) => step !== '..').join('/')}`;
  return steps.length === 0 ? '.' : steps.join('/');
}

/** A path on this machine as a Compose file gives it: `~` is the home directory, and a relative path starts in the directory of that file. */
export function hostPath(at: Origin, text: string, variables: Variables): string {
  return resolvePath(
    at.source.dir,
    text.replace(/^~(?=\/|$)/, () => variables.get('HOME') ?? '/root'),
  );
}

/** The part of `path` below `dir`, empty when both are the same, and undefined when it is outside. Both must be normalized. */
export function pathBelow(dir: string, path: string): string | undefined {
  if (path === dir) return '';
  const prefix = dir === '/' ? '/' : `${dir}/`;
  return path.startsWith(prefix) ? path.slice(prefix.length) : undefined;
}

/** The relative path from one absolute, normalized path to another. */
export function relativePath(dir: string, path: string): string {
  const below = pathBelow(dir, path);
  return resolvePath('.', below ?? `../${relativePath(dirName(dir), path)}`);
}
