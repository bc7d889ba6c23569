// Requires: root, docker, busybox, dpkg-deb, ip, nft, iptables, conntrack, haproxy, curl

import { temporaryDirectory } from '@berth/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { root, run } from '../../system/support/command.ts';
import { checkPartialLoads, savedVersions } from '../../system/support/partial-loads.ts';
import { type CurrentEngine, startCurrentEngine, unpackCurrentPrograms } from './current-engine.ts';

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
  const engines = [
    { socketPath: '/var/run/docker.sock', hasContainerdStore: false, prefix: [] },
    { socketPath: engine.socketPath, hasContainerdStore: true, prefix: ['nsenter', ...engine.enter(root)] },
  ];
  for (const sender of engines) {
    const versions = await savedVersions(sender);
    for (const receiver of engines) await checkPartialLoads(versions, receiver);
  }
});

test('the upper layers are read from the files of an engine in another network namespace', async () => {
  const distant = { socketPath: engine.socketPath, hasContainerdStore: true, prefix: [] };
  await checkPartialLoads(await savedVersions(distant), distant);
});

test('pauses end, and commands that time out are ended', async () => {
  const files = ['suspension', 'probes'].map((name) => `packages/node-agent/test/engine/${name}.test.ts`);
  expect(await onHost('vitest', 'run', '--project=engine', '--hookTimeout=600000', ...files)).toMatch(
    /Tests +\d+ passed/,
  );
});

test.each([
  ['the tutorial', ['test/repository/documentation.system.ts', '-t', 'tutorial']],
  ['every form of an image reference', ['test/system/local-cluster.test.ts', '-t', 'every form of an image']],
  ['the Compose cluster', ['test/system/compose.test.ts']],
])('%s works', async (_, selection) => {
  const output = await onHost('vitest', 'run', '--project=system', '--hookTimeout=600000', ...selection);
  expect(output).toMatch(/Tests +\d+ passed/);
});
