// Requires: root, docker, busybox, ip, nft, iptables, conntrack

import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { copyMarginBytes } from '@berth/api';
import { expect, test } from 'vitest';
import { copyNamespaceObject } from '../../../../test/support/copy-namespace.ts';
import { cgroupDirectory, cgroupMounts } from '../../src/cgroup/cgroups.ts';
import { CopyCgroup } from '../../src/cgroup/copy-cgroup.ts';
import { cgroupsOfCopies, HostPodCgroups, parentCgroupName } from '../../src/cgroup/pod-cgroups.ts';
import { HostCommands } from '../../src/host/host-commands.ts';
import { plainSandbox } from '../../src/sandbox/sandbox-spec.ts';
import { EngineNode, engine, testImage, untilTerminated } from '../support/engine-node.ts';

async function pidOf(id: string): Promise<number> {
  const state = (await engine.inspect(id))?.state;
  return state?.kind === 'running' ? state.pid : expect.unreachable();
}

test('an agent starts the pod of a copy in a limited cgroup, and ranks it first for the OOM killer', async () => {
  await using node = await EngineNode.open();
  const { metadata, ...namespace } = copyNamespaceObject();
  node.server.config('Namespace', { ...namespace, metadata: { ...metadata, uid: 'copy-1' } });
  node.server.synced();
  const pod = node.pod('copy', { command: untilTerminated() });
  await node.run({ ...pod, metadata: { ...pod.metadata, namespace: 'copy-1' } });
  await node.run(node.pod('production', { command: untilTerminated() }));
  const read = (path: string): string => readFileSync(path, 'utf8');
  async function settingsOf(name: string) {
    const pid = await pidOf(node.containerId(name));
    const mounts = cgroupMounts(read('/proc/self/mountinfo'));
    const { path, version } = cgroupDirectory(mounts, read(`/proc/${pid}/cgroup`), 'memory') ?? expect.unreachable();
    const limitBytes = Number(read(`${path}/../${version === 1 ? 'memory.limit_in_bytes' : 'memory.max'}`));
    return { isLimited: limitBytes < totalmem(), score: Number(read(`/proc/${pid}/oom_score_adj`)) };
  }
  expect(await settingsOf('copy')).toEqual({ isLimited: true, score: 1000 });
  expect(await settingsOf('production')).toEqual({ isLimited: false, score: 500 });
});

test('a copy that exceeds the limit is killed, and a container of production survives the same allocation', async () => {
  await using stack = new AsyncDisposableStack();
  // It provides the image. The cgroups are separate, so that the copies need to exceed only 100 MiB.
  stack.use(await EngineNode.open());
  const info = await engine.info();
  const cgroupParent =
    info.cgroupDriver === 'systemd' ? `berth_test${process.pid}.slice` : `/berth-test-${process.pid}`;
  const own = { ...info, cgroupParent };
  const commands = new HostCommands(undefined);
  stack.defer(() => new HostPodCgroups(commands, own).removeParent());
  async function start(name: string, parent: string): Promise<string> {
    const id = await engine.create({
      ...plainSandbox(testImage, parent),
      name: `berth-test-${process.pid}-${name}`,
      labels: {},
      entrypoint: ['sleep', '3600'],
    });
    stack.defer(() => engine.remove(id));
    await engine.start(id);
    return id;
  }
  const copies = parentCgroupName(cgroupsOfCopies(own));
  const production = await start('production', cgroupParent);
  const availableBytes = async () => copyMarginBytes(info.memoryBytes) + 100 * 2 ** 20;
  const copy = await start('copy', copies);
  await new CopyCgroup({ commands, engine: own, availableBytes }).limit(await pidOf(copy));
  const allocate = (id: string) =>
    engine.exec(id, {
      command: ['dd', 'if=/dev/zero', 'of=/dev/null', 'bs=200M', 'count=1'],
      timeoutMs: 20_000,
      outputBytesMax: 1_000,
    });
  expect(await allocate(copy)).toMatchObject({ exitCode: 137 });
  expect(await allocate(production)).toMatchObject({ exitCode: 0 });
});
