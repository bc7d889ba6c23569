import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** The root directory of the repository, with a trailing slash. */
export const root: string = fileURLToPath(new URL('../../', import.meta.url));

/** Lists tracked files and untracked files that are not ignored, sorted and relative to the root. */
export function sourceFiles(): readonly string[] {
  const listed = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard'], {
    cwd: root,
    encoding: 'utf8',
    maxBuffer: 64 << 20,
  });
  return [...new Set(listed.split('\n'))].filter((file) => file !== '' && existsSync(root + file)).sort();
}

export function readSource(file: string): string {
  return readFileSync(root + file, 'utf8');
}

/**
 * Reads a TypeScript file without its comments. Strings that look like comments are removed too, which is harmless for
 * searches.
 */
export function readCode(file: string): string {
  return readSource(file).replaceAll(/\/\*[\s\S]*?\*\/|(?<!:)\/\/.*$/gm, '');
}
