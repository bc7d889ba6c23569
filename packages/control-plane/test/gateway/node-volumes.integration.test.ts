import type { CSINode, Node, PersistentVolume, PersistentVolumeClaim } from '@berth/api';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { objectOf, type ScriptedAgent } from '../../../../test/support/control-plane/scripted-agent.ts';
import { type GatewayFixture, openGatewayFixture } from './gateway-fixture.ts';
import { pod, web } from './session-objects.ts';

let fixture: GatewayFixture;
beforeEach(async () => {
  fixture = await openGatewayFixture();
});
afterEach(async () => {
  await fixture[Symbol.asyncDispose]();
});

const disk = {
  driver: 'disk.example.com',
  volumeHandle: 'vol-1',
  nodeStageSecretRef: { name: 'key', namespace: 'ops' },
};
const folder = { driver: 'folder.berth.dev', volumeHandle: 'pvc-1', volumeAttributes: { node: 'n1' } };
const volumeRef = { resource: 'persistentvolumes', name: 'v' };

function volume(csi: object, metadata: object = {}): Record<string, unknown> {
  return {
    kind: 'PersistentVolume',
    apiVersion: 'v1',
    metadata,
    spec: { csi, persistentVolumeReclaimPolicy: 'Delete' },
  };
}

async function connected(nodeName: string): Promise<ScriptedAgent> {
  await fixture.cache.waitFor(fixture.store.status().revision);
  const agent = await fixture.agent(nodeName);
  agent.hello();
  await agent.next('synced');
  return agent;
}

test("an agent receives the volumes of a pod's claims and their dependencies before the pod", async () => {
  const put = (resource: string, name: string, object: object, namespace?: string) =>
    fixture.registry.put({ resource, name, ...(namespace === undefined ? {} : { namespace }) }, { ...object });
  await fixture.registry.put(volumeRef, volume(disk));
  await put('secrets', 'key', { kind: 'Secret' }, 'ops');
  await put('volumeattachments.storage.k8s.io', 'v.n1', { kind: 'VolumeAttachment' });
  await put('persistentvolumeclaims', 'data', { kind: 'PersistentVolumeClaim', spec: { volumeName: 'v' } }, 'default');
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
  await fixture.registry.put(web, pod('n1', { volumes }));
  const agent = await connected('n1');
  const order = agent.received.flatMap(({ $case, value }) =>
    $case === 'config' ? [value.kind] : $case === 'pod' ? ['Pod'] : [],
  );
  expect(order).toEqual(['VolumeAttachment', 'Secret', 'PersistentVolume', 'PersistentVolumeClaim', 'Pod']);
  await fixture.registry.put(volumeRef, volume({ ...disk, fsType: 'ext4' }));
  const changed = await agent.next('config', ({ kind }) => kind === 'PersistentVolume');
  expect(objectOf<PersistentVolume>(changed.object).spec?.csi?.fsType).toBe('ext4');
});

test('a created directory is recorded on its volume, and is deleted once no other finalizer remains', async () => {
  const finalizers = ['kubernetes.io/pv-protection', 'folder.berth.dev/data'];
  const { uid } = (await fixture.registry.put(volumeRef, volume(folder, { finalizers }))).metadata;
  const [agent, other] = [await connected('n1'), await connected('n2')];
  for (const each of [other, agent]) each.send({ $case: 'folder', value: { name: 'v', uid, gone: false } });
  const made = await fixture.settled<PersistentVolume>(
    'persistentvolumes',
    'v',
    ({ metadata }) => metadata.annotations?.['folder.berth.dev/made'] !== undefined,
  );
  expect(fixture.registry.writes.filter((write) => write.includes('persistentvolumes'))).toHaveLength(1);
  const deletionTimestamp = '2026-01-01T00:00:00Z';
  const held = { ...made.metadata, deletionTimestamp };
  await fixture.registry.put(volumeRef, volume(folder, held));
  await agent.roundTrip();
  expect(agent.received.some(({ $case }) => $case === 'removeFolder')).toBe(false);
  await fixture.registry.put(volumeRef, volume(folder, { ...held, finalizers: ['folder.berth.dev/data'] }));
  expect(await agent.next('removeFolder')).toEqual({ name: 'v', uid, folder: 'pvc-1' });
  agent.send({ $case: 'folder', value: { name: 'v', uid, gone: true } });
  await fixture.settled<PersistentVolume>(
    'persistentvolumes',
    'v',
    ({ metadata }) => metadata.finalizers === undefined,
  );
});

test("a node's CSI drivers are recorded in its CSINode, and their topology in its labels", async () => {
  const agent = await connected('n1');
  const topology = { 'topology.disk.example.com/rack': 'r1', 'node-restriction.kubernetes.io/team': 'a' };
  const driver = { name: 'disk.example.com', nodeId: 'i-7', volumesMax: 16, topology };
  agent.send({ $case: 'drivers', value: { drivers: [driver] } });
  const { spec } = await fixture.settled<CSINode>(
    'csinodes.storage.k8s.io',
    'n1',
    ({ spec }) => spec.drivers.length > 0,
  );
  expect(spec.drivers).toMatchObject([{ name: 'disk.example.com', nodeID: 'i-7', allocatable: { count: 16 } }]);
  const { labels } = fixture.cache.of('nodes').get('n1')?.metadata ?? {};
  expect(labels).toMatchObject({ 'topology.disk.example.com/rack': 'r1' });
  expect(labels).not.toHaveProperty(['node-restriction.kubernetes.io/team']);
});

test("a claim records the expansion result from its pod's node; other nodes, sizes and claims are ignored", async () => {
  const resource = 'persistentvolumeclaims';
  const pending = { type: 'FileSystemResizePending', status: 'True' };
  const status = {
    capacity: { storage: '1Gi' },
    conditions: [pending],
    allocatedResourceStatuses: { storage: 'NodeResizePending' },
  };
  const name = { namespace: 'default', name: 'data' };
  await fixture.registry.put(volumeRef, {
    kind: 'PersistentVolume',
    spec: { csi: disk, capacity: { storage: '3Gi' } },
  });
  const { metadata } = await fixture.registry.put(
    { resource, ...name },
    { kind: 'PersistentVolumeClaim', spec: { volumeName: 'v' }, status },
  );
  await fixture.registry.put(
    web,
    pod('n1', { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] }),
  );
  const [agent, other] = [await connected('n1'), await connected('n2')];
  const done = { ...name, uid: metadata.uid, size: '3Gi', error: '', infeasible: false };
  const statusAfter = async (state: string) =>
    (
      await fixture.settled<PersistentVolumeClaim>(
        resource,
        'default/data',
        (now) => now.status?.allocatedResourceStatuses?.['storage'] !== state,
      )
    ).status;
  other.send({ $case: 'expansion', value: done });
  await other.roundTrip();
  agent.send({ $case: 'expansion', value: { ...done, size: '2Gi' } });
  agent.send({ $case: 'expansion', value: { ...done, uid: 'of an earlier claim' } });
  agent.send({ $case: 'expansion', value: { ...done, error: 'too large', infeasible: true } });
  expect(await statusAfter('NodeResizePending')).toMatchObject({
    capacity: { storage: '1Gi' },
    conditions: [pending, { type: 'NodeResizeError', message: 'too large' }],
    allocatedResourceStatuses: { storage: 'NodeResizeInfeasible' },
  });
  agent.send({ $case: 'expansion', value: done });
  expect(await statusAfter('NodeResizeInfeasible')).toEqual({ capacity: { storage: '3Gi' } });
});

test("a driver whose topology contradicts the node's zone is ignored, and the node gets a condition", async () => {
  const zone = 'topology.kubernetes.io/zone';
  const agent = await fixture.agent('n1');
  agent.hello({}, { metadata: { labels: { [zone]: 'dc-1' } } });
  await agent.next('synced');
  const driver = (name: string, value: string) => ({ name, nodeId: 'i', volumesMax: 0, topology: { [zone]: value } });
  const report = async (value: string, count: number): Promise<Node> => {
    agent.send({ $case: 'drivers', value: { drivers: [driver('a', value), driver('b', 'dc-1')] } });
    await fixture.settled<CSINode>('csinodes.storage.k8s.io', 'n1', ({ spec }) => spec.drivers.length === count);
    return fixture.cache.of('nodes').get('n1') as unknown as Node;
  };
  const conflictOf = ({ status }: Node) => status?.conditions?.find(({ type }) => type === 'StorageDriverRefused');
  const node = await report('eu-1a', 1);
  expect(node.metadata.labels?.[zone]).toBe('dc-1');
  expect(conflictOf(node)).toMatchObject({
    status: 'True',
    message: expect.stringContaining(`driver a reports ${zone}=eu-1a`),
  });
  expect(conflictOf(await report('dc-1', 2))).toBeUndefined();
});

test('an agent is sent the local volumes of its node, and again when they change', async () => {
  const { uid } = (await fixture.registry.put(volumeRef, volume(folder))).metadata;
  const [agent, other] = [await connected('n1'), await connected('n2')];
  const lists = ({ received }: ScriptedAgent) =>
    received.flatMap((each) => (each.$case === 'volumes' ? [each.value.volumes] : []));
  const listed = { name: 'v', uid, folder: 'pvc-1', claimNamespace: '', claimName: '', made: false, removing: false };
  expect(lists(agent)).toEqual([[listed]]);
  const spec = { csi: folder, claimRef: { namespace: 'shop', name: 'data' } };
  await fixture.registry.put(volumeRef, { ...volume(folder, { annotations: { 'folder.berth.dev/made': 'x' } }), spec });
  await expect
    .poll(() => lists(agent).at(-1))
    .toMatchObject([{ claimNamespace: 'shop', claimName: 'data', made: true }]);
  await fixture.registry.put(volumeRef, volume(disk));
  await expect.poll(() => lists(agent).at(-1)).toEqual([]);
  expect(lists(other)).toEqual([[]]);
});
