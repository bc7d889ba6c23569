import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';

/**
 * Like npm, it empties node_modules before it fetches anything. The Node that it installs prints which packages are in
 * use.
 */
const fakeNpm = `#!/bin/sh
if [ "$1" = ping ]; then [ -z "$PING_FAULT" ] && exit; echo "npm error code $PING_FAULT" >&2; exit 1; fi
rm -rf node_modules
case "$*" in *--offline*) has=$CACHE_HAS ;; *) has=$REGISTRY_HAS ;; esac
[ -n "$has" ] || { echo 'npm error no such version' >&2; exit 1; }
mkdir -p node_modules/.bin
cp package-lock.json node_modules/.package-lock.json
[ "$has" = all ] || exit 0
printf '#!/bin/sh\\necho "new packages: $3"' > node_modules/.bin/node
chmod +x node_modules/.bin/node
`;

interface Network {
  readonly PING_FAULT?: string;
  readonly REGISTRY_HAS?: 'all';
  readonly CACHE_HAS?: 'all' | 'all but Node';
}

const offline: Network = { PING_FAULT: 'EAI_AGAIN' };
const required = { 'node_modules/yaml': { version: '2.0.0', integrity: 'b' } };
const optional = { 'node_modules/fsevents': { version: '1.0.0', integrity: 'c', optional: true } };
let checkout = '';

function write(file: string, text: string): void {
  mkdirSync(dirname(join(checkout, file)), { recursive: true });
  writeFileSync(join(checkout, file), text, { mode: 0o755 });
}

function installed(packages: object): void {
  write('node_modules/.package-lock.json', JSON.stringify({ packages }));
}

function npmRun(script: 'up' | 'down', network: Network) {
  const env = { PATH: `${checkout}/bin:${process.env['PATH']}`, ...network };
  return spawnSync(process.execPath, [`${checkout}/scripts/${script}.mjs`, '--help'], { env, encoding: 'utf8' });
}

beforeEach(() => {
  checkout = mkdtempSync(join(tmpdir(), 'berth-checkout-'));
  cpSync(join(import.meta.dirname, '../../../scripts'), join(checkout, 'scripts'), { recursive: true });
  for (const file of ['package.json', 'packages/cli/package.json']) write(file, '{}');
  write('package-lock.json', JSON.stringify({ packages: { '': {}, ...required, ...optional } }));
  write('bin/npm', fakeNpm);
  installed({ 'node_modules/yaml': { version: '1.0.0', integrity: 'a' } });
  write('node_modules/.bin/node', '#!/bin/sh\necho "old packages: $3"');
});

afterEach(() => rmSync(checkout, { recursive: true, force: true }));

test.each<[string, Network, string]>([
  ['without a network', offline, 'the npm registry is out of reach (EAI_AGAIN)'],
  ["when npm's cache lacks only Node", { ...offline, CACHE_HAS: 'all but Node' }, 'out of reach'],
  ['when the registry lacks a package', {}, 'no such version'],
])('%s, up names the cause, and down still works with what was installed', (_, network, cause) => {
  expect(npmRun('up', network)).toMatchObject({ status: 1, stderr: expect.stringContaining(cause) });
  expect(npmRun('down', network)).toMatchObject({ status: 0, stdout: 'old packages: down\n' });
});

test('up installs once per lock file, also from a mirror that does not support ping', () => {
  expect(npmRun('up', { PING_FAULT: 'E404', REGISTRY_HAS: 'all' }).stdout).toContain('new packages: up');
  expect(npmRun('up', offline).stdout).toBe('new packages: up\n');
});

test("up installs nothing after the user's own npm ci", () => {
  installed(required);
  expect(npmRun('up', { REGISTRY_HAS: 'all' }).stdout).toBe('old packages: up\n');
});

test.each([
  ['is missing', {}],
  ['has other contents', { 'node_modules/yaml': { version: '2.0.0', integrity: 'other' } }],
  ['is no longer locked', { ...required, 'node_modules/ws': { version: '1.0.0', integrity: 'd' } }],
])('up installs again when a package %s', (_, packages) => {
  installed(packages);
  expect(npmRun('up', { REGISTRY_HAS: 'all' }).stdout).toContain('new packages: up');
});

test("up needs no network where npm's cache has everything, and completes that installation later", () => {
  expect(npmRun('up', { ...offline, CACHE_HAS: 'all' }).stdout).toContain('new packages: up');
  expect(npmRun('up', { REGISTRY_HAS: 'all' }).stdout).toContain('npm packages of package-lock.json');
});

test('down installs the new packages when it fails with the old ones', () => {
  write('node_modules/.bin/node', '#!/bin/sh\nexit 1');
  expect(npmRun('down', { REGISTRY_HAS: 'all' })).toMatchObject({
    status: 0,
    stdout: expect.stringContaining('new packages: down'),
  });
});
