// Requires: root, docker, busybox, ip, nft, iptables, conntrack

import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { pack } from 'tar-stream';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { EngineNode, engine, machine, testImage, untilTerminated } from '../support/engine-node.ts';

let node: EngineNode;

beforeAll(async () => {
  node = await EngineNode.open();
  node.server.synced();
});
afterAll(() => node[Symbol.asyncDispose]());

const statusOf = (name: string) => node.server.statusOf(name)?.containerStatuses?.[0];

test('a restart of all containers keeps the address and the volume, and reads variables from the new file', async () => {
  const volumeMounts = [{ name: 'v', mountPath: '/v' }];
  const command = ['sh', '-c', `echo -n x >> /v/runs; echo "RUNS='$(cat /v/runs)'" > /v/env`];
  const web = {
    command: untilTerminated(),
    env: [{ name: 'A', valueFrom: { fileKeyRef: { volumeName: 'v', path: 'env', key: 'RUNS' } } }],
    restartPolicy: 'Never',
    restartPolicyRules: [{ action: 'RestartAllContainers', exitCodes: { operator: 'In', values: [137] } }],
  };
  const pod = await node.run(
    node.pod('all', web, {
      volumes: [{ name: 'v', emptyDir: {} }],
      initContainers: [{ name: 'init', image: testImage, command, volumeMounts }],
    }),
  );
  const address = node.server.statusOf('all')?.podIP;
  await engine.signal(node.containerId('all'), 'SIGKILL');
  await node.server.until('it runs again', () => statusOf('all')?.ready && statusOf('all')?.restartCount === 1);
  expect(await node.exec('all', ['env'])).toContain('A=xx\n');
  expect(node.server.statusOf('all')?.podIP).toBe(address);
  await node.delete(pod);
});

test("strict groups leave out the image's memberships, also for exec, and the status has the user", async () => {
  const image = `berth.test/accounts:${node.name}`;
  const archive = pack();
  archive.entry({ name: 'bin/busybox', mode: 0o755 }, readFileSync('/bin/busybox'));
  archive.entry({ name: 'etc/passwd' }, 'app:x:1000:1001::/:/bin/sh\n');
  archive.entry({ name: 'etc/group' }, 'extra:x:5000:app\n');
  archive.finalize();
  await engine.importImage(await buffer(archive), image, { entrypoint: [], purpose: 'test' });
  onTestFinished(() => void machine('docker', 'image', 'rm', '--force', image));
  for (const [name, groups] of [
    ['Merge', '1001 2000 5000'],
    ['Strict', '1001 2000'],
  ] as const) {
    const securityContext = { runAsUser: 1000, supplementalGroups: [2000], supplementalGroupsPolicy: name };
    const pod = await node.run(node.pod(name, { image, command: ['busybox', 'sleep', '1000'] }, { securityContext }));
    expect(await node.exec(name, ['busybox', 'id', '-G'])).toBe(`${groups}\n`);
    expect(await node.exec(name, ['busybox', 'cat', '/proc/1/status'])).toContain(`${groups} \n`);
    if (name === 'Strict')
      expect(statusOf(name)?.user).toEqual({ linux: { uid: 1000, gid: 1001, supplementalGroups: [1001, 2000] } });
    await node.delete(pod);
  }
  const securityContext = { supplementalGroupsPolicy: 'Strict' };
  await node.delete(await node.run(node.pod('no-accounts', { command: untilTerminated() }, { securityContext })));
});

test('a mount is recursively read-only if the status says so, and Enabled never runs without it', async () => {
  const path = join(node.directory, 'tree');
  mkdirSync(join(path, 'below'), { recursive: true });
  machine('mount', '-t', 'tmpfs', 'tmpfs', join(path, 'below'));
  onTestFinished(() => void machine('umount', '--lazy', join(path, 'below')));
  const isSupported = Number.parseInt((await engine.info()).version, 10) >= 25;
  for (const mode of ['Disabled', 'IfPossible', 'Enabled']) {
    const volumeMounts = [{ name: 'v', mountPath: '/v', readOnly: true, recursiveReadOnly: mode }];
    const pod = node.pod(
      mode,
      { command: untilTerminated(), volumeMounts },
      { volumes: [{ name: 'v', hostPath: { path } }] },
    );
    if (mode === 'Enabled' && !isSupported) {
      node.server.assign(pod);
      await node.server.until('it is refused', () => statusOf(mode)?.state?.waiting?.message?.includes('Docker 25'));
    } else {
      await node.run(pod);
      const expected = isSupported && mode !== 'Disabled' ? 'Enabled' : 'Disabled';
      expect(await node.exec(mode, ['sh', '-c', 'touch /v/below/f && echo Disabled || echo Enabled'])).toContain(
        expected,
      );
      expect(statusOf(mode)?.volumeMounts).toEqual([{ ...volumeMounts[0], recursiveReadOnly: expected }]);
    }
    await node.delete(pod);
  }
});
