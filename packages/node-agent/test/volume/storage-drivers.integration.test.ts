import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { CSIDriverSpec } from '@berth/api';
import { FakeWorld, until } from '@berth/testing';
import type { agentV1 } from '@berth/wire';
import * as csiV1 from '@berth/wire/csi';
import { realWorld } from '@berth/world';
import { status } from '@grpc/grpc-js';
import { pino } from 'pino';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { affectedClaims } from '../../src/volume/affected-claims.ts';
import { callDriver, clientAt } from '../../src/volume/csi/driver-call.ts';
import { DriverMounter } from '../../src/volume/csi/driver-mounter.ts';
import { DriverRegistry, type StorageDriver as RegisteredDriver } from '../../src/volume/csi/driver-registry.ts';
import { type DriverMount, DriverVolumes } from '../../src/volume/csi/driver-volumes.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { TokenManager } from '../../src/volume/token-manager.ts';
import { driverMount, driverName as name, StorageDriver } from '../support/storage-driver.ts';
import { claimed, inline } from '../support/volume-uses.ts';

const mounts = { isMounted: async () => false };

let directory: string;
let driver: StorageDriver;
let registry: DriverRegistry;
let present: readonly RegisteredDriver[];
beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'berth-csi-'));
  driver = new StorageDriver();
  present = [];
  registry = new DriverRegistry({
    kubeletDir: directory,
    own: (path) => path,
    world: realWorld,
    log: pino({ level: 'silent' }),
    onChange(drivers) {
      present = drivers;
    },
  });
  await registry.open();
});
afterEach(() => {
  registry[Symbol.dispose]();
  driver.stop();
  rmSync(directory, { recursive: true });
});

/** Resolves when so many drivers are registered. */
async function untilPresent(count: number): Promise<void> {
  await until(() => present.length === count);
}

test('the directories that driver manifests expect exist before any driver starts', () => {
  expect(readdirSync(directory)).toEqual(['plugins', 'plugins_registry', 'pods']);
});

test('a new driver is queried and registered, and deregistered when its socket is removed', async () => {
  await driver.start(directory);
  await untilPresent(1);
  expect(driver.asked).toEqual(['registered true']);
  expect(registry.find(name)?.report).toEqual({ name, nodeId: 'node-7', volumesMax: 16, topology: { rack: 'r1' } });
  rmSync(join(directory, 'plugins_registry', `${name}-reg.sock`));
  await untilPresent(0);
  expect(registry.find(name)).toBeUndefined();
});

test('a driver that is back after a long crash loop is found within a second', async () => {
  // Outside the directory that the registry scans, so that this channel is the only one.
  const apart = join(directory, 'apart');
  for (const path of [join('plugins', name), 'plugins_registry']) mkdirSync(join(apart, path), { recursive: true });
  const socket = join(apart, 'plugins', name, 'csi.sock');
  await using crashing = createServer((connection) => connection.destroy()).listen(socket);
  await once(crashing, 'listening');
  // gRPC's backoff uses the global timers, with up to 20% jitter.
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const passSecond = () => vi.advanceTimersByTime(1_200);
  const client = clientAt(csiV1.NodeClient, socket);
  onTestFinished(() => {
    client.close();
    vi.useRealTimers();
  });
  const found = new Promise((resolve) => client.waitForReady(Number.POSITIVE_INFINITY, resolve));
  for (let crashes = 0; crashes < 15; crashes++) {
    await once(crashing, 'connection');
    passSecond();
  }
  await crashing[Symbol.asyncDispose]();
  await driver.start(apart);
  passSecond();
  await found;
  expect(await callDriver(client.nodeGetInfo.bind(client), {})).toMatchObject({ nodeId: 'node-7' });
});

test('a volume is staged once per node, published per pod, and unstaged with the last pod', async () => {
  await driver.start(directory);
  await untilPresent(1);
  driver.asked.length = 0;
  const directories = new PodDirectories({
    root: '',
    dataDir: join(directory, 'data'),
    runtimeDir: join(directory, 'run'),
  });
  const volumes = new DriverVolumes({ directories, mounts, drivers: registry, kubeletDir: directory });
  const target = (uid: string): string => `/pods/${uid}/volumes/kubernetes.io~csi/data/mount`;
  expect(await volumes.mount(driverMount('a'))).toBe(join(directory, target('a')));
  await volumes.mount(driverMount('b'));
  const staging = driver.asked[0]?.split(' ')[1] ?? '';
  expect(staging).toMatch(/^\/plugins\/kubernetes\.io\/csi\/disk\.example\.com\/[0-9a-f]{64}\/globalmount$/);
  expect(existsSync(join(directory, staging))).toBe(true);

  // It stays where it was published, whatever name a later version would choose.
  expect(await volumes.mount({ ...driverMount('a'), directoryName: 'other' })).toBe(join(directory, target('a')));

  driver.asked.length = 0;
  await volumes.release('a');
  expect(driver.asked).toEqual([`unpublish ${target('a')}`]);
  driver.rejection = 'the disk is busy';
  await expect(volumes.release('b')).rejects.toThrow('the disk is busy');
  driver.asked.length = 0;
  // As after an agent restart, the mounts to undo are read from disk.
  await new DriverVolumes({ directories, mounts, drivers: registry, kubeletDir: directory }).release('b');
  expect(driver.asked).toEqual([`unpublish ${target('b')}`, `unstage ${staging}`]);
  expect(existsSync(join(directory, staging))).toBe(false);
});

test('a volume that its driver no longer knows is not released while it is still mounted', async () => {
  await driver.start(directory);
  await untilPresent(1);
  let isMounted = true;
  const directories = new PodDirectories({
    root: '',
    dataDir: join(directory, 'data'),
    runtimeDir: join(directory, 'run'),
  });
  const table = { isMounted: async () => isMounted };
  const volumes = new DriverVolumes({ directories, mounts: table, drivers: registry, kubeletDir: directory });
  await volumes.mount(driverMount('a'));
  Object.assign(driver, { rejection: 'no such volume', rejectionCode: status.NOT_FOUND });
  await expect(volumes.release('a')).rejects.toThrow('does not know the volume, but it is still mounted at');
  expect(driver.last).not.toHaveProperty('unstage');
  isMounted = false;
  driver.rejection = 'no such volume';
  await volumes.release('a');
  expect(driver.last).toHaveProperty('unstage');
});

test('a pod that needs an unregistered driver gets an error', async () => {
  const directories = new PodDirectories({ root: '', dataDir: directory, runtimeDir: directory });
  const volumes = new DriverVolumes({ directories, mounts, drivers: registry, kubeletDir: directory });
  await expect(volumes.mount({ driver: 'other.example.com' } as DriverMount)).rejects.toThrow(
    'driver name other.example.com not found in the list of registered CSI drivers',
  );
});

test('a registrar whose socket replaces an earlier one is registered again', async () => {
  await driver.start(directory);
  await untilPresent(1);
  const [before] = present;
  const next = new StorageDriver();
  const socket = `plugins_registry/${name}-reg.sock`;
  mkdirSync(join(directory, 'next/plugins_registry'), { recursive: true });
  await next.start(join(directory, 'next'));
  renameSync(join(directory, 'next', socket), join(directory, socket));
  await until(() => present.length === 1 && present[0] !== before);
  next.stop();
  expect(next.asked).toEqual(['registered true']);
  expect(registry.find(name)).not.toBe(before);
});

/** A node with the driver running and this CSIDriver spec. */
async function nodeWith(spec: CSIDriverSpec = {}) {
  await driver.start(directory);
  await untilPresent(1);
  driver.asked.length = 0;
  const [world, config] = [new FakeWorld(), new ConfigStore()];
  config.put('CSIDriver', {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'CSIDriver',
    metadata: { name },
    spec: { attachRequired: false, ...spec },
  });
  config.put('Secret', {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'key', namespace: 'ops' },
    data: { payload: btoa('sesame') },
  });
  const reports: agentV1.ExpansionReport[] = [];
  const due: string[] = [];
  let issued = 0;
  const directories = new PodDirectories({
    root: '',
    dataDir: join(directory, 'data'),
    runtimeDir: join(directory, 'run'),
  });
  const mounter = new DriverMounter({
    volumes: new DriverVolumes({ directories, mounts, drivers: registry, kubeletDir: directory }),
    config,
    tokens: new TokenManager({ ask: async () => `token-${++issued}`, world, onDue: () => undefined }),
    world,
    report: (report) => reports.push(report),
    onDue: (uid) => due.push(uid),
  });
  return { config, due, mounter, reports, world };
}

const verbs = (): string => driver.asked.map((line) => line.split(' ')[0]).join(' ');
const nodesTurn = { allocatedResourceStatuses: { storage: 'NodeResizePending' } };

test('when two pods stop together the volume is unstaged once, and their directories are removed', async () => {
  const { mounter } = await nodeWith();
  for (const uid of ['a', 'b']) await mounter.mount(claimed({}, {}, uid));
  driver.asked.length = 0;
  await Promise.all([mounter.release('a'), mounter.release('b')]);
  expect(verbs()).toBe('unpublish unpublish unstage');
  expect(existsSync(join(directory, 'pods/a'))).toBe(false);
});

test('a claim that a pod references twice has one mount, named after its volume and writable if either reference is', async () => {
  const { mounter } = await nodeWith();
  const use = claimed();
  const volumes = [true, false].map((readOnly) => {
    return { name: `as-${readOnly}`, persistentVolumeClaim: { claimName: 'data', readOnly } };
  });
  const pod = { ...use.pod, spec: { ...use.pod.spec, volumes } };
  for (const volume of volumes) {
    await mounter.mount({ ...use, pod, volume });
    const targetPath = join(directory, 'pods/a/volumes/kubernetes.io~csi/v/mount');
    expect(driver.last['publish']).toMatchObject({ targetPath, readonly: false });
  }
  await mounter.release('a');
  expect(verbs()).toMatch(/unpublish unstage$/);
});

test('an inline volume with the same name as a PersistentVolume gets its own path', async () => {
  const { mounter } = await nodeWith({ volumeLifecycleModes: ['Persistent', 'Ephemeral'] });
  const first = await mounter.mount({ ...inline(), volume: { name: 'v', csi: { driver: name } } });
  expect((await mounter.mount(claimed())).path).not.toBe(first.path);
});

test('an inline volume is not staged, and is released even if the driver does not know it', async () => {
  const { mounter } = await nodeWith({ volumeLifecycleModes: ['Ephemeral'] });
  await mounter.mount(inline());
  await mounter.republish(inline());
  [driver.rejection, driver.rejectionCode] = ['no such volume', status.NOT_FOUND];
  await mounter.release('a');
  expect(verbs()).toBe('publish unpublish');
});

test('a driver that has not opted in gets no inline volumes', async () => {
  const { config, mounter } = await nodeWith({ volumeLifecycleModes: ['Persistent'] });
  await expect(mounter.mount(inline())).rejects.toThrow(
    'volumeLifecycleModes must include Ephemeral, found Persistent',
  );
  config.delete('CSIDriver', '', name);
  await expect(mounter.mount(inline())).rejects.toThrow(
    'volumeLifecycleModes must include Ephemeral, found no CSIDriver',
  );
  expect(verbs()).toBe('');
});

test('a driver with requiresRepublish is called every minute with valid tokens while the pod exists', async () => {
  const tokenRequests = [{ audience: 'vault', expirationSeconds: 600 }];
  const { due, mounter, world } = await nodeWith({ requiresRepublish: true, tokenRequests });
  const withToken = (token: string, expirationTimestamp: string) => ({
    volumeContext: {
      'csi.storage.k8s.io/serviceAccount.tokens': JSON.stringify({ vault: { token, expirationTimestamp } }),
    },
  });
  await mounter.mount(claimed());
  expect(driver.last['stage']).toHaveProperty('volumeContext', {});
  expect(driver.last['publish']).toMatchObject(withToken('token-1', '2023-11-14T22:23:20Z'));
  for (let minute = 1; minute <= 8; minute += 1) {
    await world.advance(60_000);
    expect(due).toHaveLength(minute);
    await mounter.republish(claimed());
  }
  expect(verbs()).toBe(`stage${' publish'.repeat(9)}`);
  expect(driver.last['publish']).toMatchObject(withToken('token-2', '2023-11-14T22:31:20Z'));
  await mounter.release('a');
  await world.advance(60_000);
  expect(due).toHaveLength(8);
});

test.each([nodesTurn, { conditions: [{ type: 'FileSystemResizePending', status: 'True' }] }])(
  'a volume is expanded once when the resizer reports %j',
  async (said) => {
    const { mounter, reports } = await nodeWith();
    const { path } = await mounter.mount(claimed());
    await mounter.expand(claimed({ allocatedResourceStatuses: { storage: 'ControllerResizeInProgress' } }));
    expect(verbs()).toBe('stage publish');
    expect([await mounter.expand(claimed(said)), await mounter.expand(claimed(said))]).toEqual(['2Gi', undefined]);
    expect(driver.last['expand']).toMatchObject({
      volumePath: path,
      capacityRange: { requiredBytes: 2 ** 31 },
      secrets: { payload: 'sesame' },
    });
    expect(reports).toEqual([
      { namespace: 'default', name: 'data', uid: 'c', size: '2Gi', error: '', infeasible: false },
    ]);
  },
);

test('a failed expansion is reported with the error of the driver, and retried', async () => {
  const { mounter, reports } = await nodeWith();
  [driver.rejection, driver.rejectionCode] = ['too large', status.OUT_OF_RANGE];
  const error = 'volume v could not be expanded to 2Gi: too large';
  await expect(mounter.expand(claimed(nodesTurn))).rejects.toMatchObject({
    reason: 'VolumeResizeFailed',
    message: error,
  });
  await mounter.expand(claimed(nodesTurn));
  expect(reports).toMatchObject([{ error, infeasible: true }, { error: '' }]);
});

test('a shared volume is expanded here too when another node was first', async () => {
  const { mounter } = await nodeWith();
  for (const storage of ['1Gi', '2Gi', '2Gi'])
    await mounter.expand(claimed({ capacity: { storage } }, { accessModes: ['ReadWriteMany'] }));
  expect(verbs()).toBe('expand');
});

test('a driver gets only the calls that its capabilities allow', async () => {
  driver.capabilities = [csiV1.RPC_Type.VOLUME_MOUNT_GROUP, csiV1.RPC_Type.SINGLE_NODE_MULTI_WRITER];
  const { mounter } = await nodeWith();
  expect(await mounter.mount(claimed())).toMatchObject({ isOwnable: false });
  expect(await mounter.expand(claimed(nodesTurn))).toBe('2Gi');
  expect(verbs()).toBe('publish');
  expect(driver.last['publish']).toMatchObject({
    volumeCapability: {
      accessType: { value: { volumeMountGroup: '7' } },
      accessMode: { mode: csiV1.AccessMode_Mode.SINGLE_NODE_MULTI_WRITER },
    },
  });
});

test('fsGroup 0 is passed to a driver like any other group', async () => {
  driver.capabilities = [csiV1.RPC_Type.VOLUME_MOUNT_GROUP];
  const { mounter } = await nodeWith();
  const use = claimed();
  await mounter.mount({ ...use, pod: { ...use.pod, spec: { ...use.pod.spec, securityContext: { fsGroup: 0 } } } });
  expect(driver.last['publish']).toHaveProperty('volumeCapability.accessType.value.volumeMountGroup', '0');
});

test.each([
  [false, false, false],
  [true, false, true],
  [false, true, true],
])('readOnly %s in the pod and %s in the volume is published as %s', async (ofPod, ofVolume, readonly) => {
  const { mounter } = await nodeWith();
  const use = claimed({}, { csi: { driver: name, volumeHandle: 'vol-1', readOnly: ofVolume } });
  const volume = { name: 'data', persistentVolumeClaim: { claimName: 'data', readOnly: ofPod } };
  await mounter.mount({ ...use, volume });
  expect(driver.last['publish']).toMatchObject({ readonly });
});

test('a block volume is requested with the block access type', async () => {
  const { mounter } = await nodeWith();
  const { isOwnable, path } = await mounter.mount(claimed({}, { volumeMode: 'Block' }));
  expect([isOwnable, path]).toEqual([false, expect.stringContaining('/csi/volumeDevices/publish/')]);
  expect(driver.last['publish']).toMatchObject({
    targetPath: path,
    volumeCapability: { accessType: { $case: 'block' } },
  });
});

test('an attachment affects the pods of its claim, and is not used while it is being deleted', async () => {
  const { config, mounter } = await nodeWith({ attachRequired: true });
  const spec = { attacher: name, nodeName: 'n1', source: { persistentVolumeName: 'v' } };
  const ending = {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'VolumeAttachment',
    metadata: { name: 'v.n1', deletionTimestamp: '2026-01-01T00:00:00Z' },
    spec,
    status: { attached: true },
  };
  config.put('PersistentVolume', {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: 'v' },
    spec: { claimRef: { name: 'data' } },
  });
  config.put('VolumeAttachment', ending);
  expect(affectedClaims('VolumeAttachment', ending, config)).toEqual([{ name: 'data' }]);
  await expect(mounter.mount(claimed())).rejects.toThrow('volume v is not attached to this node yet');
});

test('with serviceAccountTokenInSecrets, tokens are not in the volume context', async () => {
  const { mounter } = await nodeWith({ serviceAccountTokenInSecrets: true, tokenRequests: [{ audience: 'vault' }] });
  await mounter.mount(claimed());
  expect(driver.last['publish']).toHaveProperty('volumeContext', {});
  expect(driver.last['publish']).toMatchObject({
    secrets: { 'csi.storage.k8s.io/serviceAccount.tokens': expect.stringContaining('token-1') },
  });
});
