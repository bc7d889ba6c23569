import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The response of `GET /version`. `major` and `minor` contain only digits. */
export interface ServerVersion {
  readonly major: string;
  readonly minor: string;
  readonly gitVersion: string;
  readonly gitCommit: string;
  readonly gitTreeState: string;
  readonly buildDate: string;
  readonly goVersion: string;
  readonly compiler: string;
  readonly platform: string;
}

/**
 * The Kubernetes minor release whose API this server offers: its kinds, defaults and messages. kubectl warns when its own
 * minor differs by more than one, so 1.33 suits the releases from 1.32 to 1.34 and is accepted by the others.
 */
export const serverVersion: ServerVersion = {
  major: '1',
  minor: '33',
  gitVersion: 'v1.33.0+berth',
  gitCommit: sourceCommit(join(import.meta.dirname, '../../../..')),
  gitTreeState: 'clean',
  buildDate: '1970-01-01T00:00:00Z',
  goVersion: '',
  compiler: `node-${process.versions.node}`,
  platform: `${process.platform}/${process.arch === 'x64' ? 'amd64' : process.arch}`,
};

/** The checked-out commit, read from `.git`, or `unknown` for an installed package. `root` is the repository root. */
function sourceCommit(root: string): string {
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
