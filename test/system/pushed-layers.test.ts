// Requires: root, docker, busybox

import { expect, test } from 'vitest';
import { run } from './support/command.ts';
import { checkPartialLoads, savedVersions } from './support/partial-loads.ts';

test('the upper layers from a push of the engine complete an image', async () => {
  const hasContainerdStore = (await run('docker', ['info'])).includes('io.containerd.snapshotter');
  const engine = { socketPath: '/var/run/docker.sock', hasContainerdStore, prefix: [] };
  const versions = await savedVersions(engine);
  expect(versions.updates).toHaveLength(2);
  await checkPartialLoads({ ...versions, updates: versions.updates.slice(1) }, engine);
});
