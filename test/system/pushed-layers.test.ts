// Requires: root, docker, busybox, ip

import { expect, test } from 'vitest';
import { LayerSource } from '../../packages/cli/src/image/layer-source.ts';
import { PushReceiver } from '../../packages/cli/src/image/push-receiver.ts';
import { attempt, run } from './support/command.ts';
import { checkPartialLoads, savedVersions } from './support/partial-loads.ts';

test.each([
  ['a push of the engine', []],
  ['the files of an engine in another network', ['unshare', '--net', 'sh', '-c', 'ip link set lo up; exec "$@"', 'sh']],
])('the upper layers from %s complete an image', async (_, prefix) => {
  const hasContainerdStore = (await run('docker', ['info'])).includes('io.containerd.snapshotter');
  const engine = { socketPath: '/var/run/docker.sock', hasContainerdStore, prefix };
  const versions = await savedVersions(engine);
  await checkPartialLoads({ ...versions, updates: versions.updates.slice(1) }, engine);
});

test('the tag of an interrupted command is removed from any image, and that of a running command stays', async () => {
  using running = await PushReceiver.open();
  const interrupted = await PushReceiver.open();
  const tags = [running, interrupted].map(({ login }) => `${login.serveraddress}/berth-transfer:latest`);
  const listed = async () => (await run('docker', ['images', '--format={{.Repository}}:{{.Tag}}'])).split('\n');
  try {
    for (const tag of tags) await run('sh', ['-c', `head -c 1024 /dev/zero | docker import - ${tag}`]);
    interrupted[Symbol.dispose]();
    {
      await using _source = new LayerSource();
      await expect.poll(listed, { timeout: 30_000 }).not.toContain(tags[1]);
    }
    expect(await listed()).toContain(tags[0]);
  } finally {
    await attempt('docker', ['rmi', ...tags]);
  }
});
