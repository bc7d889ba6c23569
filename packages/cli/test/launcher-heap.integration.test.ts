import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir, totalmem } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';

// A copy of the launcher, next to a fake Node.js that prints its arguments.
const root = mkdtempSync(join(tmpdir(), 'berth-launcher-'));
mkdirSync(join(root, 'node_modules/.bin'), { recursive: true });
writeFileSync(join(root, 'node_modules/.bin/node'), '#!/bin/sh\necho "$@"\n', { mode: 0o755 });
copyFileSync(new URL('../../../berth', import.meta.url), join(root, 'berth'));
afterAll(() => rmSync(root, { recursive: true, force: true }));

function launch(command: string, env: Readonly<Record<string, string>> = {}) {
  const { status, stderr, stdout } = spawnSync('sh', [join(root, 'berth'), command], {
    env: { PATH: process.env['PATH'], ...env },
    encoding: 'utf8',
  });
  const mebibytes = /--max-old-space-size=(\d+)/.exec(stdout)?.[1];
  return { status, stderr, heapMib: mebibytes === undefined ? undefined : Number(mebibytes) };
}

test.each(['server', 'agent'])('the heap of a %s is three quarters of the memory that it may use', (command) => {
  const bytes = Math.min(totalmem(), process.constrainedMemory() || totalmem());
  const { heapMib, stderr } = launch(command);
  expect(stderr).toBe('');
  expect(heapMib).toBeGreaterThan(0);
  // A parent cgroup may have a lower limit, which Node.js does not report.
  expect(heapMib).toBeLessThanOrEqual((bytes / 2 ** 20) * 0.75);
});

test('the size of the heap can be set, and a wrong value is rejected', () => {
  expect(launch('server', { BERTH_HEAP_MIB: '6000' }).heapMib).toBe(6000);
  expect(launch('server', { NODE_OPTIONS: '--max-old-space-size=300' }).heapMib).toBeUndefined();
  expect(launch('server', { BERTH_HEAP_MIB: '6G' })).toMatchObject({
    status: 2,
    stderr: 'berth: BERTH_HEAP_MIB must be a positive number of MiB, such as 4096, got "6G"\n',
  });
});

test("an application's environment file does not configure the Node.js of the command", () => {
  const home = mkdtempSync(join(root, 'real-'));
  for (const path of ['node_modules/.bin', 'packages/cli/lib']) mkdirSync(join(home, path), { recursive: true });
  symlinkSync(process.execPath, join(home, 'node_modules/.bin/node'));
  copyFileSync(join(root, 'berth'), join(home, 'berth'));
  writeFileSync(join(home, 'packages/cli/lib/main.js'), 'console.log(process.argv.slice(2).join(" "))');
  writeFileSync(join(home, 'prod.env'), 'NODE_OPTIONS=--require ./instrument.js\n');
  for (const line of ['stack deploy --env-file prod.env', 'stack exec shop web -- node --env-file=missing.env'])
    expect(spawnSync('sh', ['berth', ...line.split(' ')], { cwd: home, encoding: 'utf8' })).toMatchObject({
      stdout: `${line}\n`,
      stderr: '',
    });
});

test('the launcher finds its directory through a chain of links, with a readlink that has no options', () => {
  const bin = join(root, 'other place/bin');
  mkdirSync(bin, { recursive: true });
  const readlink = spawnSync('sh', ['-c', 'command -v readlink'], { encoding: 'utf8' }).stdout.trim();
  writeFileSync(join(bin, 'readlink'), `#!/bin/sh\n[ $# = 1 ] && exec ${readlink} "$1"\n`, { mode: 0o755 });
  symlinkSync('../berth', join(root, 'other place/relative'));
  symlinkSync(join(root, 'other place/relative'), join(bin, 'berth'));
  const env = { PATH: `${bin}:${process.env['PATH']}` };
  for (const path of [join(bin, 'berth'), 'berth', '../relative'])
    expect(spawnSync('sh', [path, 'get'], { cwd: bin, env, encoding: 'utf8' })).toMatchObject({
      stdout: expect.stringContaining(` ${realpathSync(root)}/packages/cli/lib/main.js get`),
      stderr: '',
    });
});

test.each([
  ['Linux', 'x86_64', 'arm64', 'this package is for arm64, but the machine is x86_64'],
  ['Linux', 'aarch64', 'x64', 'this package is for x64, but the machine is aarch64'],
  ['Darwin', 'arm64', 'x64', 'Node 26 or newer is required'],
])('on %s %s with an old Node.js, a package for %s says what to install', (system, machine, bundled, message) => {
  const home = mkdtempSync(join(root, 'package-'));
  mkdirSync(join(home, `packages/node_modules/node-linux-${bundled}`), { recursive: true });
  copyFileSync(join(root, 'berth'), join(home, 'berth'));
  writeFileSync(join(home, 'node'), '#!/bin/sh\necho v24.0.0\n', { mode: 0o755 });
  writeFileSync(join(home, 'uname'), `#!/bin/sh\n[ $1 = -s ] && echo ${system} || echo ${machine}\n`, { mode: 0o755 });
  const env = { PATH: `${home}:${process.env['PATH']}` };
  expect(spawnSync('sh', [join(home, 'berth'), 'get'], { env, encoding: 'utf8' })).toMatchObject({
    status: 1,
    stderr: expect.stringContaining(message),
  });
});

test('a new build on a machine without libatomic says what to install, until it is installed', () => {
  const home = mkdtempSync(join(root, 'build-'));
  const node = join(home, 'node_modules/.bin/node');
  mkdirSync(join(node, '..'), { recursive: true });
  copyFileSync(join(root, 'berth'), join(home, 'berth'));
  const loaderError = 'error while loading shared libraries: libatomic.so.1: cannot open shared object file';
  writeFileSync(node, `#!/bin/sh\necho "$0: ${loaderError}" >&2; exit 127\n`, { mode: 0o755 });
  const env = { PATH: process.env['PATH'], BERTH_SELECTED_BUILD: home };
  const check = () => spawnSync('sh', [join(home, 'berth'), 'server', '--help'], { env, encoding: 'utf8' });
  const refusal = { status: 1, stderr: expect.stringContaining('run `apt install libatomic1`') };
  expect([check(), check()]).toMatchObject([refusal, refusal]);
  copyFileSync(join(root, 'node_modules/.bin/node'), node);
  expect(check()).toMatchObject({ status: 0, stderr: '' });
});
