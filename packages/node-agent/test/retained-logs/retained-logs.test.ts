import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { AssignedPod } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { countedTimers } from '@berth/world';
import { expect, test } from 'vitest';
import { RetainingNode } from '../../../../test/support/node-agent/retaining-node.ts';
import { parseAgentOptions } from '../../src/agent-flags.ts';
import { silentLog } from '../../src/logging/log.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { hostSpace } from '../../src/volume/space/host-space.ts';

const pod: AssignedPod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'p', namespace: 'shop', uid: 'u' },
  spec: { containers: [{ name: 'c' }] },
  origin: { namespaceUid: 'n', owners: ['Job/j', 'CronJob/k'] },
};
const flags = (...args: string[]) => parseAgentOptions(['--name=n', ...args]).logRetention;

async function output({ logs }: RetainingNode): Promise<string> {
  let text = '';
  for (const { id } of await logs.endedRuns())
    for await (const { bytes } of logs.read(id, { follow: false, timestamps: false }, new AbortController().signal))
      text += bytes;
  return text;
}

// On Linux, /dev/shm is another file system, from which logs are copied.
test.each([tmpdir(), '/dev/shm'].filter(existsSync))(
  'a log in %s outlives its container and the agent',
  async (parent) => {
    await using node = new RetainingNode(new FakeWorld(), {}, parent);
    const id = node.run(pod, ['one\n', 'two\n']);
    node.logs.describe({ ...pod, origin: { namespaceUid: 'later', owners: ['Job/j'] } });
    await node.restart();
    await node.remove(id);
    await node.restart();
    expect(await output(node)).toBe('one\ntwo\n');
    expect(await node.logs.endedRuns()).toMatchObject([{ ...pod.origin }]);
    expect(readdirSync(join(node.directory, 'retained/pods'))).toEqual([]);
  },
);

test('a log expires, and leaves no file and no timer', async () => {
  const time = new FakeWorld();
  const timers = countedTimers(time.timers);
  await using node = new RetainingNode({ clock: time.clock, random: time.random, timers }, flags('--log-retention=1m'));
  await node.remove(node.run(pod, ['one\n']));
  await time.advance(59_999);
  expect(await output(node)).toBe('one\n');
  await time.advance(1);
  expect(await output(node)).toBe('');
  expect([readdirSync(join(node.directory, 'retained/runs')), timers.open]).toEqual([[], []]);
});

test('a log beyond the size limit keeps its end', async () => {
  await using node = new RetainingNode(new FakeWorld(), flags('--log-retention-size=1Mi'));
  await node.remove(node.run(pod, ['x'.repeat(2 ** 20), 'end\n']));
  expect(await output(node)).toBe('end\n');
  expect(() => flags('--log-retention-size=lots')).toThrow('must be an amount');
});

test('a directory that cannot be written does not delay the removal of a container', async () => {
  await using node = new RetainingNode(new FakeWorld());
  writeFileSync(join(node.directory, 'retained'), '');
  await node.remove(node.run(pod, ['one\n']));
  expect(await output(node)).toBe('');
});

test('logs give way to pods and to work on volumes, but not to work that would still not fit', async () => {
  const world = new FakeWorld();
  let spareBytes = 1e6;
  await using node: RetainingNode = new RetainingNode(world, {
    diskSpace: async (path) =>
      existsSync(path)
        ? { totalBytes: 1e9, freeBytes: 1e8 + spareBytes - (await node.logs.bytesOn(path)) }
        : { totalBytes: 0, freeBytes: 0 },
  });
  for (const line of ['one\n', 'two\n']) await node.remove(node.run(pod, [line]));
  spareBytes = 20_000;
  expect((await node.logs.measure(node.directory)).freeBytes).toBeGreaterThan(1e8);
  const directories = new PodDirectories({ root: '', dataDir: node.directory, runtimeDir: node.directory });
  const space = hostSpace({ commands: {} as never, directories, logs: node.logs, world, log: silentLog });
  const write = (bytes: number) =>
    space.write({ title: 'a copy', bytes, signal: new AbortController().signal }, async () => 0);
  await expect(write(20_001)).rejects.toThrow('free some space');
  expect(await output(node)).toBe('two\n');
  await write(20_000);
  expect(await output(node)).toBe('');
});
