import { existsSync, globSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { copyCheckout } from '../../packaging/checkout-copy.ts';
import { root, run } from '../../system/support/command.ts';
import { cachePath } from './debian-root.ts';

/** The release from which this version upgrades. */
export const lastRelease = { version: '0.6.0', commit: 'c62af8f' } as const;

const timeoutMs = 900_000;
/** Compressing and unpacking the Node binary would take much of the time. */
const env = { DPKG_DEB_COMPRESSOR_LEVEL: '0' };

/** Builds the Debian package of this checkout in the directory, and returns its path. `BERTH_TEST_PACKAGE` saves the build. */
export async function currentPackage(directory: string): Promise<string> {
  const built = process.env['BERTH_TEST_PACKAGE'];
  if (built) return built;
  await run('npm', ['run', 'deb', '--', directory], { cwd: copyCheckout(directory), env, timeoutMs });
  return packageIn(directory);
}

/** The Debian package that a commit of this repository builds with its own dependencies. It is cached. */
export async function releasedPackage(commit: string): Promise<string> {
  const path = cachePath(`berth-${commit}-${process.arch}.deb`);
  if (existsSync(path)) return path;
  await using directory = await temporaryDirectory('release');
  const cwd = join(directory.path, 'checkout');
  await run('git', ['clone', '--quiet', '--shared', '--no-checkout', root, cwd]);
  await run('git', ['checkout', '--quiet', commit], { cwd });
  await run('npm', ['ci', '--no-audit', '--no-fund'], { cwd, timeoutMs });
  await run('npm', ['run', 'deb', '--', directory.path], { cwd, env, timeoutMs });
  await run('sh', [
    '-ec',
    'install -D -m 644 "$0" "$1.partial"; mv "$1.partial" "$1"',
    packageIn(directory.path),
    path,
  ]);
  return path;
}

function packageIn(directory: string): string {
  const [name] = globSync('*.deb', { cwd: directory });
  if (name === undefined) throw new Error(`npm run deb has left no package in ${directory}`);
  return join(directory, name);
}
