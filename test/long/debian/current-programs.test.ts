// Requires: root, dpkg-deb, patchelf, ip, nft, iptables, rsync

import { copyFileSync, globSync, mkdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { root, run } from '../../system/support/command.ts';
import { unpackCurrentPrograms } from './current-engine.ts';

// Runs the tests of ingress and backups with the newest HAProxy and restic that Debian has.

const packages = `haproxy restic libc6 libcrypt1 libjemalloc2 liblua5.4-0 libpcre2-8-0 libssl3t64
  libopentracing-c-wrapper0t64 libopentracing1 libstdc++6 libgcc-s1 zlib1g libzstd1`;
const stack = new AsyncDisposableStack();
const env = { NO_COLOR: '1', PATH: '' };

beforeAll(async () => {
  const { path } = stack.use(await temporaryDirectory('current-programs'));
  await unpackCurrentPrograms(path, packages);
  const bin = join(path, 'chosen');
  mkdirSync(bin);
  for (const program of ['usr/sbin/haproxy', 'usr/bin/restic'])
    copyFileSync(join(path, program), join(bin, basename(program)));
  // HAProxy needs the libraries of sid. A wrapper script would change its process name, which the agent reads.
  const [loader = ''] = globSync(`${path}/usr/lib/*/ld-linux*`);
  await run('patchelf', [
    '--set-interpreter',
    loader,
    '--force-rpath',
    '--set-rpath',
    dirname(loader),
    `${bin}/haproxy`,
  ]);
  env.PATH = `${bin}:${process.env['PATH']}`;
  process.stdout.write(await run('sh', ['-ec', 'haproxy -v; restic version'], { env }));
});
afterAll(() => stack.disposeAsync());

test.each([
  ['ingress', ['packages/node-agent/test/ingress/']],
  ['backups', ['packages/restic/', 'packages/cli/test/backup.', 'packages/cli/test/backup-without-space.']],
])('the tests of %s pass', async (_, selection) => {
  const output = await run('vitest', ['run', '--maxWorkers=1', ...selection], { cwd: root, env, timeoutMs: 1_100_000 });
  expect(output).toMatch(/Tests +\d+ passed/);
});
