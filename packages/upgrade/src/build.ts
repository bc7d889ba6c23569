import { existsSync, readFileSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';

/** The identity of a build. A package contains it in the file `buildFile`. */
export interface Build {
  /** The version number and the commit, such as `0.1.0+0647f38`. */
  readonly version: string;
  /** As in Node.js: `x64` or `arm64`. */
  readonly architecture: string;
  /** The range of cluster versions that the build can run in. */
  readonly clusterVersionMin: number;
  readonly clusterVersionMax: number;
}

/**
 * Raise the maximum for each change that earlier builds cannot read, and make that change only when the stored cluster
 * version has reached it.
 * - 1: the formats of the release 0647f38.
 * - 2: `server.json` has version 2, and joining servers state their cluster version.
 * - 3: servers apply Entrances. These can be created before the cluster is finalized, once all servers support it.
 */
export const clusterVersions = { clusterVersionMin: 1, clusterVersionMax: 3 } as const;

/** Relative to the root of an installation. The launcher reads it too. */
export const buildFile = 'packages/upgrade/lib/build.json';

/** Returns undefined unless the value describes a build. */
export function buildOf(value: unknown): Build | undefined {
  const { version, architecture, clusterVersionMin, clusterVersionMax } = (value ?? {}) as Partial<Build>;
  if (typeof version !== 'string' || !/^\d{1,9}\.\d{1,9}\.\d{1,9}[\w.+-]{0,80}$/.test(version)) return undefined;
  if (typeof architecture !== 'string' || !/^\w{1,16}$/.test(architecture)) return undefined;
  if (typeof clusterVersionMin !== 'number' || typeof clusterVersionMax !== 'number') return undefined;
  return { version, architecture, clusterVersionMin, clusterVersionMax };
}

export function parseBuild(text: string): Build | undefined {
  try {
    return buildOf(JSON.parse(text));
  } catch {
    return undefined;
  }
}

const root = join(import.meta.dirname, '../../..');
let own: Build | undefined;

/** The build of this process. */
export function ownBuild(): Build {
  own ??= packagedBuild() ?? sourceBuild();
  return own;
}

function packagedBuild(): Build | undefined {
  const selected = process.env['BERTH_SELECTED_BUILD'];
  const file = selected ? join(selected, buildFile) : join(import.meta.dirname, 'build.json');
  return existsSync(file) ? parseBuild(readFileSync(file, 'utf8')) : undefined;
}

/** The build of a checkout or of the container image. */
export function sourceBuild(): Build {
  const { version } = JSON.parse(readFileSync(join(root, 'packages/cli/package.json'), 'utf8')) as Build;
  const commit = (sourceCommit() ?? (process.env['BERTH_COMMIT'] || 'unknown')).slice(0, 7);
  return { version: `${version}+${commit}`, architecture: process.arch, ...clusterVersions };
}

/** The checked-out commit, read from `.git`; undefined outside a checkout. */
export function sourceCommit(): string | undefined {
  const read = (...path: string[]): string => readFileSync(join(...path), 'utf8').trim();
  try {
    const entry = join(root, '.git');
    // In a linked worktree, `.git` is a file that names the directory.
    const git = statSync(entry).isFile() ? resolve(root, read(entry).replace('gitdir: ', '')) : entry;
    const common = existsSync(join(git, 'commondir')) ? resolve(git, read(git, 'commondir')) : git;
    const head = read(git, 'HEAD');
    const branch = /^ref: (.+)$/.exec(head)?.[1];
    const line =
      branch === undefined
        ? head
        : existsSync(join(common, branch))
          ? read(common, branch)
          : read(common, 'packed-refs')
              .split('\n')
              .find((each) => each.endsWith(` ${branch}`));
    return /^[0-9a-f]{40,64}/.exec(line ?? '')?.[0];
  } catch {
    return undefined;
  }
}

/** The path of a page of the manual in this checkout or installation, for messages. */
export function manualPage(name: string): string {
  return join(root, 'docs', name);
}
