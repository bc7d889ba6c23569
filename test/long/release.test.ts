// Requires: dpkg-deb, git

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { fixtureChecks } from '../../packages/control-plane/test/released/fixture-checks.ts';
import { describePackage, unpackPackage } from '../../packages/upgrade/src/package-file.ts';
import { expectArchitecture } from '../../scripts/architectures.mjs';
import { commitAll, copyCheckout } from '../packaging/checkout-copy.ts';
import { root, run } from '../system/support/command.ts';

const read = (...path: string[]): string => readFileSync(join(...path), 'utf8');
const { version } = JSON.parse(read(root, 'package.json'));
const directory = mkdtempSync(join(tmpdir(), 'berth-release-'));
const checkout = join(directory, 'checkout');
const release = join(checkout, 'out/release');
/** The best compression of the Node binary would take much of the time. */
const options = { env: { DPKG_DEB_COMPRESSOR_LEVEL: '1' }, timeoutMs: 900_000 };
const packages = [
  [`berth-${version}-arm64.tgz`, 'arm64'],
  [`berth-${version}.tgz`, 'x64'],
  [`berth_${version}_amd64.deb`, 'x64'],
  [`berth_${version}_arm64.deb`, 'arm64'],
] as const;
let commit = '';

beforeAll(async () => {
  await commitAll(copyCheckout(directory));
  commit = (await run('git', ['rev-parse', 'HEAD'], { cwd: checkout })).slice(0, 7);
  await run('npm', ['run', 'release'], { ...options, cwd: checkout });
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

test('sha256sum verifies every file, and the checkout is unchanged', async () => {
  const names = [...packages.map(([name]) => name), `berth-${version}.cdx.json`, 'third-party-notices.txt'];
  const verified = await run('sha256sum', ['-c', '--strict', 'SHA256SUMS'], { cwd: release, env: { LC_ALL: 'C' } });
  expect(verified.trim().split('\n')).toEqual(names.sort().map((name) => `${name}: OK`));
  expect(await run('git', ['status', '--porcelain'], { cwd: checkout })).toBe('');
});

test.each(packages)('%s contains the commit for %s, and the libraries of the bill', async (name, architecture) => {
  const file = join(release, name);
  expect((await describePackage(file)).build).toMatchObject({ version: `${version}+${commit}`, architecture });
  const debian = /_(\w+64)\.deb$/.exec(name)?.[1];
  if (debian !== undefined) expect(await run('dpkg-deb', ['--field', file, 'Architecture'])).toBe(`${debian}\n`);
  const home = await unpackPackage(file, mkdtempSync(join(directory, 'unpacked-')));
  expectArchitecture(home, architecture);
  expect(read(home, 'third-party-notices.txt')).toBe(read(release, 'third-party-notices.txt'));
  const namesOf = (list: readonly { name: string; version: string }[]) =>
    new Set(list.map((each) => `${each.name} ${each.version}`));
  const { components } = JSON.parse(read(release, `berth-${version}.cdx.json`));
  expect(namesOf(components)).toEqual(namesOf(JSON.parse(read(home, 'third-party.json'))));
});

test('npm installs its package without a registry', async () => {
  const [name = ''] = packages.find(([, architecture]) => architecture === process.arch) ?? [];
  const prefix = join(directory, 'prefix');
  await run('npm', ['install', '--global', '--offline', '--prefix', prefix, join(release, name)], { cwd: directory });
  expect(await run(join(prefix, 'bin/berth'), ['--version'])).toBe(`${version}\n`);
});

describe('the data fixture', () => fixtureChecks(join(release, 'fixtures', version)));

test('the same commit gives the same files in another directory and with another umask', async () => {
  const clone = join(directory, 'elsewhere/clone');
  const script = 'umask 077 && git clone --quiet "$0" "$1" && cd "$1" && npm run release';
  await run('sh', ['-c', script, checkout, clone], options);
  expect(read(clone, 'out/release/SHA256SUMS')).toBe(read(release, 'SHA256SUMS'));
});
