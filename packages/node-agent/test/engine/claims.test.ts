// Requires: root, docker, busybox, ip, nft, iptables, conntrack

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { PersistentVolume, PersistentVolumeClaim, Pod } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { cleanup } from '../../src/cleanup.ts';
import { EngineNode, untilTerminated } from '../support/engine-node.ts';
import { json } from '../support/scripted-server.ts';
import { StorageDriver } from '../support/storage-driver.ts';

let node: EngineNode;

beforeAll(async () => {
  node = await EngineNode.open();
  node.server.synced();
});
afterAll(() => node[Symbol.asyncDispose]());

/** What the servers send before a pod with the claim `data`. */
function sendClaim(spec: PersistentVolume['spec'], annotations: Readonly<Record<string, string>> = {}): void {
  const claim: PersistentVolumeClaim = {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'data', namespace: 'default', uid: 'claim-1' },
    spec: { volumeName: 'v' },
    status: { phase: 'Bound' },
  };
  const volume: PersistentVolume = {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: 'v', uid: 'volume-1', annotations },
    spec: { ...spec, claimRef: { namespace: 'default', name: 'data', uid: 'claim-1' } },
  };
  for (const object of [volume, claim])
    node.server.send({ $case: 'config', value: { kind: object.kind ?? '', object: json(object) } });
}

const mounts = [
  { name: 'data', mountPath: '/data' },
  { name: 'data', mountPath: '/part', subPath: 'part', readOnly: true },
];

function run(name: string, volume: object): Promise<Pod> {
  const container = { command: untilTerminated(), volumeMounts: mounts };
  return node.run(
    node.pod(name, container, { volumes: [{ name: 'data', ...volume }], securityContext: { fsGroup: 4242 } }),
  );
}

test('the directory of a claim outlives its pods, and is removed at the request of the servers', async () => {
  const csi = { driver: 'folder.berth.dev', volumeHandle: 'pvc-1', volumeAttributes: { node: node.name } };
  const folder = join(node.dataDir, 'volumes/pvc-1');
  const persistentVolumeClaim = { claimName: 'data' };
  sendClaim({ csi });
  const first = await run('first', { persistentVolumeClaim });
  await node.exec('first', ['sh', '-c', 'echo kept > /data/file; echo x > /data/part/file']);
  expect(await node.exec('first', ['stat', '-c', '%g', '/data'])).toBe('4242\n');
  await node.delete(first);
  expect(readFileSync('/proc/self/mountinfo', 'utf8')).not.toContain(first.metadata.uid);
  expect(readFileSync(join(folder, 'file'), 'utf8')).toBe('kept\n');

  const second = await run('second', { persistentVolumeClaim });
  expect(await node.exec('second', ['cat', '/data/file', '/part/file'])).toBe('kept\nx\n');
  // Velero's pods mount the kubelet's path of the volume.
  const podDirectory = join(node.directory, `kubelet/pods/${second.metadata.uid}`);
  const mover = await run('mover', { hostPath: { path: `${podDirectory}/volumes/berth.dev~local/v/mount` } });
  await node.exec('mover', ['sh', '-c', 'cat /data/file > /data/restored']);
  await node.delete(mover);
  rmSync(podDirectory, { recursive: true });
  expect(await node.exec('second', ['cat', '/data/restored'])).toBe('kept\n');
  await node.delete(second);
  node.server.send({ $case: 'removeFolder', value: { name: 'v', uid: 'volume-1', folder: 'pvc-1' } });
  await expect.poll(() => readFileSync(join(folder, '../.records/pvc-1'), 'utf8')).toContain('replacedMs');
  expect(existsSync(join(folder, 'file'))).toBe(true);
});

test('as in Docker, the read-only mount of a claim is filled from the image, but not that of a path of the node', async () => {
  sendClaim({ csi: { driver: 'folder.berth.dev', volumeHandle: 'pvc-2', volumeAttributes: { node: node.name } } });
  const path = join(node.directory, 'empty');
  mkdirSync(path, { mode: 0o700 });
  const annotations = {
    'docker.berth.dev/behavior': 'true',
    'docker.berth.dev/containers': '{"web": {"fill": ["/tmp"]}}',
  };
  const container = { command: untilTerminated(), volumeMounts: [{ name: 'data', mountPath: '/tmp', readOnly: true }] };
  const modeOf = async (name: string, volume: object): Promise<string> => {
    const plain = node.pod(name, container, { volumes: [{ name: 'data', ...volume }] });
    const pod = await node.run({ ...plain, metadata: { ...plain.metadata, annotations } });
    const mode = await node.exec(name, ['stat', '-c', '%a', '/tmp']);
    await node.delete(pod);
    return mode;
  };
  expect(await modeOf('claimed', { persistentVolumeClaim: { claimName: 'data' } })).toBe('1777\n');
  expect(await modeOf('bound', { hostPath: { path } })).toBe('700\n');
});

test('a CSI driver mounts a volume for a pod and unmounts it afterwards', async () => {
  const kubeletDir = join(node.directory, 'kubelet');
  const driver = new StorageDriver();
  driver.onPublish = (target) => {
    mkdirSync(target);
    writeFileSync(join(target, 'from'), 'the driver');
  };
  await driver.start(kubeletDir);
  const described = { metadata: { name: driver.name }, spec: { volumeLifecycleModes: ['Ephemeral'] } };
  node.server.send({ $case: 'config', value: { kind: 'CSIDriver', object: json(described) } });
  try {
    const pod = await run('driven', { csi: { driver: driver.name } });
    expect(await node.exec('driven', ['cat', '/data/from'])).toBe('the driver');
    const target = `/pods/${pod.metadata.uid}/volumes/kubernetes.io~csi/data/mount`;
    driver.asked.length = 0;
    await node.delete(pod);
    expect(driver.asked[0]).toBe(`unpublish ${target}`);
  } finally {
    driver.stop();
  }
});

test('a local block volume is a device in the container, and is released when the pod has finished', async () => {
  const path = join(node.directory, 'disk');
  // A device number that is reserved for experimental use. The device is only inspected, never opened.
  execFileSync('mknod', [path, 'b', '60', '9']);
  sendClaim({ local: { path }, volumeMode: 'Block' });
  const command = ['sh', '-c', 'stat -c "%F %t:%T" /dev/disk > /dev/termination-log'];
  const container = { command, volumeDevices: [{ name: 'data', devicePath: '/dev/disk' }] };
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
  const pod = node.pod('raw', container, { volumes, restartPolicy: 'Never' });
  node.server.assign(pod);
  await node.server.until('its volumes are unmounted', () =>
    node.server.statusOf('raw')?.conditions?.some(({ type }) => type === 'berth.dev/VolumesUnmounted'),
  );
  expect(node.server.statusOf('raw')?.containerStatuses?.[0]?.state?.terminated?.message).toBe(
    'block special file 3c:9\n',
  );
  expect(readFileSync('/proc/self/mountinfo', 'utf8')).not.toContain(pod.metadata.uid);
  await node.delete(pod);
});

test('a running pod gets its kubelet directory from the next agent, and a cleanup removes it', async () => {
  const pod = await run('upgraded', { emptyDir: {} });
  await node.exec('upgraded', ['touch', '/data/file', '/tmp/same-container']);
  await node.stop();
  const directory = join(node.directory, `kubelet/pods/${pod.metadata.uid}`);
  rmSync(directory, { recursive: true });
  node.server.opening = [
    { $case: 'node', value: { node: json(node.nodeObject()) } },
    { $case: 'pod', value: { pod: json({ ...pod, status: node.server.statusOf('upgraded') ?? {} }) } },
    { $case: 'synced', value: { revision: 1 } },
  ];
  await node.boot();
  await expect.poll(() => existsSync(`${directory}/volumes/kubernetes.io~empty-dir/data/file`)).toBe(true);
  expect(await node.exec('upgraded', ['ls', '/tmp'])).toContain('same-container');
  await node.stop();
  await cleanup({ nodeName: node.name, dataDir: node.dataDir });
  expect(existsSync(directory)).toBe(false);
});
