// Requires: root, docker, busybox, ip, nft, iptables, conntrack

import type { NodeStatus } from '@berth/api';
import Docker from 'dockerode';
import { expect, test } from 'vitest';
import { EngineNode, engine, untilTerminated } from '../support/engine-node.ts';
import { EngineRelay } from '../support/engine-relay.ts';

const lastStatus = ({ server }: EngineNode) => server.nodeStatuses.at(-1) as NodeStatus | undefined;

test('an agent follows a new version of its engine, and asks for a restart after other changes', async () => {
  await using relay = await EngineRelay.open();
  await using node = await EngineNode.open({ engineSocket: relay.socketPath, spareSandboxes: 0 });
  node.server.synced();
  await node.run(node.pod('web', { command: untilTerminated() }));
  const id = node.containerId('web');
  const [soft, hard] = (await node.exec('web', ['sh', '-c', 'ulimit -Sn; ulimit -Hn'])).split('\n');
  const { HostConfig } = await new Docker({ socketPath: '/var/run/docker.sock' }).getContainer(id).inspect();
  expect(HostConfig.Ulimits).toEqual([{ Name: 'nofile', Soft: Number(hard), Hard: Number(soft) }]);

  relay.restartWith({ ServerVersion: '99.0' });
  await node.server.until(
    'the Node has the version',
    () => lastStatus(node)?.nodeInfo?.containerRuntimeVersion === 'docker://99.0',
  );
  expect(await Promise.race([node.agent.outdated, undefined])).toBeUndefined();

  relay.restartWith({ DockerRootDir: '/moved', MemoryLimit: false });
  expect(await node.agent.outdated).toContain('to "/moved"');
  await node.stop();
  await node.boot();
  const condition = await node.server.until('the Node names the controller', () =>
    lastStatus(node)?.conditions?.find(({ status, type }) => type === 'CgroupControllersMissing' && status === 'True'),
  );
  expect(condition.message).toContain('cgroup controller memory');
  expect((await engine.inspect(id)).state.kind).toBe('running');
});

test('two pods get different CDI devices, a third waits, and the next agent keeps the assignment', async () => {
  const resource = 'example.com/fake';
  const devices = ['0', '1'].map((name) => ({ resource, cdiName: `${resource}=${name}` }));
  const DiscoveredDevices = devices.map(({ cdiName }) => ({ Source: 'cdi', ID: cdiName }));
  await using relay = await EngineRelay.open({ CDISpecDirs: ['/etc/cdi'], DiscoveredDevices });
  await using node = await EngineNode.open({ engineSocket: relay.socketPath, spareSandboxes: 0, devices });
  node.server.synced();
  const resources = { requests: { [resource]: '1' }, limits: { [resource]: '1' } };
  const podOf = (name: string) => node.pod(name, { command: untilTerminated(), resources });
  const request = (name: string) => [{ Driver: 'cdi', DeviceIDs: [`${resource}=${name}`] }];
  const [a, b, c] = [await node.run(podOf('a')), await node.run(podOf('b')), podOf('c')];
  node.server.assign(c);
  await node.server.until('c waits', () => node.server.events.some(({ message }) => message.includes('too few free')));
  expect(Object.fromEntries(relay.deviceRequests)).toEqual({ a: request('0'), b: request('1') });

  await node.stop();
  await engine.signal(node.containerId('b'), 'SIGKILL');
  relay.deviceRequests.clear();
  await node.boot({ devices: devices.toReversed() });
  for (const pod of [a, b]) node.server.assign(pod);
  node.server.synced();
  await node.delete(a);
  await node.run(c);
  await node.server.until('b runs again', () => node.server.statusOf('b')?.containerStatuses?.[0]?.restartCount === 1);
  expect(Object.fromEntries(relay.deviceRequests)).toEqual({ b: request('1'), c: request('0') });

  await node.stop();
  relay.restartWith({ CDISpecDirs: [] });
  await expect(node.boot()).rejects.toThrow(`--device ${resource}=cdi:${resource}=0 needs CDI`);
});
