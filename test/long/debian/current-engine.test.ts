// Requires: root, docker, busybox, dpkg-deb, ip, nft, iptables, conntrack, haproxy, curl

import { temporaryDirectory } from '@berth/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { root, run } from '../../system/support/command.ts';
import { type CurrentEngine, startCurrentEngine, unpackCurrentPrograms } from './current-engine.ts';
import { checkPartialLoad } from './current-engine-layers.ts';

// Runs the system tests of both ways to start Berth on the newest Docker, Compose and kubectl that Debian has.

const stack = new AsyncDisposableStack();
let engine: CurrentEngine;

const onHost = (...command: readonly string[]): Promise<string> =>
  run('nsenter', [...engine.enter(root), ...command], { env: { NO_COLOR: '1' }, timeoutMs: 1_100_000 });

beforeAll(async () => {
  const { path } = stack.use(await temporaryDirectory('current-programs'));
  await unpackCurrentPrograms(path);
  engine = stack.use(await startCurrentEngine(path));
  expect(await onHost('docker', 'info')).toContain('io.containerd.snapshotter');
  process.stdout.write(
    await onHost('sh', '-ec', 'dockerd --version; docker compose version; kubectl version --client'),
  );
});
afterAll(() => stack.disposeAsync());

test("an image without the layers that a node has is complete, in and between this machine's and the current engine", async () => {
  const sockets = ['/var/run/docker.sock', engine.socketPath];
  for (const sender of sockets) for (const receiver of sockets) await checkPartialLoad(sender, receiver);
});

test.each([
  ['the tutorial', ['test/repository/documentation.system.ts', '-t', 'tutorial']],
  ['every form of an image reference', ['test/system/local-cluster.test.ts', '-t', 'every form of an image']],
  ['the Compose cluster', ['test/system/compose.test.ts']],
])('%s works', async (_, selection) => {
  const output = await onHost('vitest', 'run', '--project=system', '--hookTimeout=600000', ...selection);
  expect(output).toMatch(/Tests +\d+ passed/);
});
