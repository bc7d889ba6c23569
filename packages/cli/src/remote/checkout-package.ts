import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import { runProcess } from '@berth/world';
import { cleanUpOnExit } from '../machine/stop-signal.ts';
import { userCache } from '../machine/user-cache.ts';

const parts = [
  '.gitignore',
  'CHANGELOG.md',
  'GLOSSARY.md',
  'LICENSE',
  'README.md',
  'berth',
  'docs',
  'package-lock.json',
  'package.json',
  'packages',
  'scripts',
  'tsconfig.json',
];
/** The build may download Node.js for another architecture. After this time, it fails. */
const timeoutMs = 1_800_000;

function sourceFiles(checkout: string, paths: readonly string[] = parts): readonly string[] {
  return paths.flatMap((path) => {
    if (/^packages\/(?:node_modules|[^/]+\/(?:lib|node_modules|test))$/.test(path)) return [];
    if (!statSync(join(checkout, path)).isDirectory()) return [path];
    const names = readdirSync(join(checkout, path)).sort();
    return sourceFiles(
      checkout,
      names.map((name) => `${path}/${name}`),
    );
  });
}

/** A build writes files beside the sources. In the checkout itself, running processes would load them. */
export function copySources(checkout: string, copy: string): void {
  for (const path of sourceFiles(checkout)) cpSync(join(checkout, path), join(copy, path));
  symlinkSync(join(checkout, 'node_modules'), join(copy, 'node_modules'));
}

/** The version of the commit, with a hash of the sources unless they are known to be unmodified. */
async function buildVersion(checkout: string, version: string): Promise<string> {
  const status = ['-C', checkout, 'status', '--porcelain', '--', ...parts];
  const changes = await runProcess('git', status, { timeoutMs }).catch(() => undefined);
  if (changes === '' && existsSync(join(checkout, '.git'))) return version;
  const hash = createHash('sha256');
  for (const path of sourceFiles(checkout)) hash.update(`\0${path}\0`).update(readFileSync(join(checkout, path)));
  return `${version}.${hash.digest('hex').slice(0, 10)}`;
}

/** Builds the Debian package of a checkout, and returns its path. The cache keeps the latest of each architecture. */
export async function checkoutPackage(checkout: string, commitVersion: string, architecture: string): Promise<string> {
  const version = await buildVersion(checkout, commitVersion);
  const cache = userCache(`packages/${architecture}`);
  const path = join(cache, `berth_${version}.deb`);
  if (existsSync(path)) return path;
  const copy = mkdtempSync(join(cache, 'build-'));
  using _copy = cleanUpOnExit(() => rmSync(copy, { recursive: true, force: true, maxRetries: 3 }));
  copySources(checkout, copy);
  const env = { DPKG_DEB_COMPRESSOR_LEVEL: '3', ...process.env, BERTH_BUILD_VERSION: version };
  const built = await runProcess(process.execPath, [join(copy, 'scripts/deb.mjs'), copy, architecture], {
    env,
    timeoutMs,
  });
  for (const name of readdirSync(cache)) if (name.endsWith('.deb')) rmSync(join(cache, name), { force: true });
  renameSync(built.trim(), path);
  return path;
}
