import { existsSync } from 'node:fs';
import { mkdir, open, readdir, readFile, readlink, rename, rm, symlink } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { writeFileAtomically } from '@berth/world';
import { buildFile, parseBuild } from './build.ts';
import { isDigest, runProgram, unpackPackage } from './package-file.ts';
import type { UpgradeTask } from './upgrade-state.ts';

/**
 * The directory `builds` in a data directory. The launcher of the installed package reads it, and may be older than
 * this code, so these names must not change:
 * - `DIGEST/`: an unpacked package.
 * - `current`: a link to the build to run. Without it, the installed package runs.
 * - `installed`: the installed package's build file. The launcher removes `current` when another package is installed.
 * - `next`: a link to a build to try, for at most `seconds`. The launcher renames it to `trial` and starts the build.
 * - `trial`: the build renames it to `current` once it is healthy. Otherwise the launcher removes it, writes the reason
 *   to `failure`, and starts the previous build.
 */
export class BuildDirectory {
  readonly #path: string;

  constructor(dataDir: string) {
    this.#path = resolve(dataDir, 'builds');
  }

  packagePath(digest: string): string {
    return join(this.#path, 'packages', digest);
  }

  get isOnTrial(): boolean {
    return existsSync(join(this.#path, 'trial'));
  }

  /** Unpacks the downloaded package, and removes all other packages and all builds except the running one. */
  async unpack({ digest, version }: UpgradeTask): Promise<string> {
    const current = await readlink(join(this.#path, 'current')).catch(() => undefined);
    for (const name of await readdir(this.#path))
      if (name === 'unpacking' || (isDigest(name) && name !== current)) await this.#remove(name);
    for (const name of await readdir(join(this.#path, 'packages')))
      if (!name.startsWith(digest)) await this.#remove(join('packages', name));
    const target = join(this.#path, digest);
    const temporary = join(this.#path, 'unpacking');
    try {
      await mkdir(temporary);
      const root = await unpackPackage(this.packagePath(digest), temporary);
      const found = parseBuild(await readFile(join(root, buildFile), 'utf8'))?.version;
      if (found !== version) throw new Error(`the package contains the version ${found}, expected ${version}`);
      await rename(root, target);
    } finally {
      await this.#remove('unpacking');
    }
    await runProgram('sync', ['--file-system', target]);
    return target;
  }

  /** Makes the launcher try the unpacked build at the next start. */
  async prepareTrial({ digest, healthSeconds, id }: UpgradeTask, launcher: string): Promise<void> {
    for (const name of ['next', 'failure', 'unhealthy']) await this.#remove(name);
    await this.write('installed', await readFile(join(dirname(launcher), buildFile), 'utf8').catch(() => ''));
    await this.write('seconds', `${healthSeconds}\n`);
    await this.write('attempt', id);
    await symlink(digest, join(this.#path, 'next'));
    await this.#sync();
  }

  /** Makes the build on trial permanent. Rejects if the launcher has already given it up. */
  async accept(): Promise<void> {
    await rename(join(this.#path, 'trial'), join(this.#path, 'current'));
    await this.#sync();
  }

  /** Returns an empty text for a missing file. */
  async read(name: 'attempt' | 'failure' | 'unhealthy' | 'reboot'): Promise<string> {
    return (await readFile(join(this.#path, name), 'utf8').catch(() => '')).trim();
  }

  async write(name: 'attempt' | 'installed' | 'seconds' | 'unhealthy' | 'reboot', text: string): Promise<void> {
    await mkdir(this.#path, { recursive: true, mode: 0o700 });
    await writeFileAtomically(join(this.#path, name), text, { durable: true, mode: 0o666 });
  }

  #remove(name: string): Promise<void> {
    return rm(join(this.#path, name), { recursive: true, force: true });
  }

  async #sync(): Promise<void> {
    await using directory = await open(this.#path);
    await directory.sync();
  }
}
