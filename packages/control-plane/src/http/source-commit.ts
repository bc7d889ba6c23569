import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The checked-out commit, read from `.git`, or `unknown` for an installed package. `root` is the repository root. */
export function sourceCommit(root: string): string {
  // In an installed package, this directory could be a home directory with an unrelated repository.
  if (!existsSync(join(root, 'packages', 'control-plane'))) return 'unknown';
  try {
    const git = join(root, '.git');
    const head = readFileSync(join(git, 'HEAD'), 'utf8').trim();
    const branch = /^ref: (.+)$/.exec(head)?.[1];
    const commit = branch === undefined ? head : (looseCommit(git, branch) ?? packedCommit(git, branch));
    return commit !== undefined && /^[0-9a-f]{40,64}$/.test(commit) ? commit : 'unknown';
  } catch {
    return 'unknown';
  }
}

function looseCommit(git: string, branch: string): string | undefined {
  const file = join(git, branch);
  return existsSync(file) ? readFileSync(file, 'utf8').trim() : undefined;
}

function packedCommit(git: string, branch: string): string | undefined {
  const lines = readFileSync(join(git, 'packed-refs'), 'utf8').split('\n');
  return lines.find((line) => line.endsWith(` ${branch}`))?.split(' ', 1)[0];
}
