import type { PersistentVolume, PersistentVolumeClaim } from '@berth/api';
import { realWorld } from '@berth/world';
import { afterEach, beforeEach, expect, test } from 'vitest';
import {
  addNode,
  admin,
  type Fixture,
  newest,
  openTestRegistry,
  pod,
  rejectionOf,
} from '../../../../test/support/registry/registry-fixture.ts';
import type { EventReport } from '../../src/loops/event-report.ts';
import { nodeCapacity } from '../../src/scheduling/binding-reservations.ts';
import { volumeBinding } from '../../src/scheduling/volume-admission.ts';

let engine: Fixture;
let events: EventReport[];
beforeEach(async () => {
  events = [];
  const recordEvent = (event: EventReport) => void events.push(event);
  engine = await openTestRegistry({
    admission: (cache) => [volumeBinding({ cache, world: realWorld, recordEvent }), nodeCapacity(cache)],
  });
  for (const name of ['n1', 'n2']) await addNode(engine.registry, name);
});
afterEach(() => engine[Symbol.asyncDispose]());

const create = (resource: string, namespace: string | undefined, object: object) =>
  engine.registry.create(resource, namespace, object, admin);

async function addClass(name: string, provisioner: string, rest: object = {}): Promise<void> {
  const object = { metadata: { name }, provisioner, volumeBindingMode: 'WaitForFirstConsumer', ...rest };
  await create('storageclasses.storage.k8s.io', undefined, object);
}

async function addClaim(name: string, storageClassName: string, accessModes = ['ReadWriteOnce']): Promise<void> {
  const spec = { accessModes, storageClassName, resources: { requests: { storage: '1Gi' } } };
  await create('persistentvolumeclaims', 'default', { metadata: { name }, spec });
}

async function addVolume(name: string, node: string, spec: object = {}): Promise<void> {
  const matchExpressions = [{ key: 'disk-of', operator: 'In', values: [node] }];
  await create('persistentvolumes', undefined, {
    metadata: { name },
    spec: {
      accessModes: ['ReadWriteOnce'],
      capacity: { storage: '1Gi' },
      storageClassName: 'disks',
      local: { path: `/mnt/${name}` },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
      ...spec,
    },
  });
}

async function addPod(name: string, claims: readonly string[], spec: object = {}): Promise<void> {
  const volumes = claims.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } }));
  await create('pods', 'default', pod(name, { volumes, ...spec }));
}

const bind = (name: string, nodeName: string) =>
  engine.registry.typed.bind({ namespace: 'default', pod: name, nodeName }, admin);

async function claim(name: string): Promise<PersistentVolumeClaim> {
  const ref = { resource: 'persistentvolumeclaims', namespace: 'default', name };
  return (await engine.registry.get(ref, newest)) as PersistentVolumeClaim;
}

async function volumeOf(name: string): Promise<PersistentVolume> {
  const { spec } = await claim(name);
  const ref = { resource: 'persistentvolumes', name: spec?.volumeName ?? 'none' };
  return (await engine.registry.get(ref, newest)) as PersistentVolume;
}

test('a claim gets a local volume on the node of its first pod when that pod is bound', async () => {
  await addClass('standard', 'folder.berth.dev');
  await addClaim('data', 'standard');
  await addPod('a', ['data']);
  expect((await claim('data')).status?.phase).toBe('Pending');
  await bind('a', 'n2');
  expect((await claim('data')).status).toMatchObject({ phase: 'Bound', capacity: { storage: '1Gi' } });
  expect(await volumeOf('data')).toMatchObject({
    spec: {
      claimRef: { namespace: 'default', name: 'data' },
      csi: { driver: 'folder.berth.dev', volumeAttributes: { node: 'n2' } },
      persistentVolumeReclaimPolicy: 'Delete',
    },
    status: { phase: 'Bound' },
  });
  expect(events.map(({ reason }) => reason)).toEqual(['ProvisioningSucceeded']);
});

test('later pods of the claim may only go where its volume is', async () => {
  await addClass('standard', 'folder.berth.dev');
  await addClaim('data', 'standard');
  for (const name of ['a', 'b', 'c']) await addPod(name, ['data']);
  await bind('a', 'n2');
  expect((await rejectionOf(bind('b', 'n1'))).message).toMatch(/of claim data is not on this node$/);
  await bind('c', 'n2');
});

test('a pod that does not fit leaves its claims unchanged', async () => {
  await addClass('standard', 'folder.berth.dev');
  await addClaim('data', 'standard');
  const resources = { requests: { cpu: '64' } };
  await addPod('large', ['data'], { containers: [{ name: 'c', image: 'web:1', resources }] });
  expect((await rejectionOf(bind('large', 'n1'))).message).toMatch(/Insufficient cpu/);
  expect((await claim('data')).status?.phase).toBe('Pending');
  expect((await engine.registry.list('persistentvolumes', undefined, newest)).items).toEqual([]);
});

test('manually created volumes are bound on their nodes, one for each claim', async () => {
  await addClass('disks', 'kubernetes.io/no-provisioner');
  const label = (object: { readonly metadata: object }) => ({
    ...object,
    metadata: { ...object.metadata, labels: { 'disk-of': 'n1' } },
  });
  await engine.registry.modify({ resource: 'nodes', name: 'n1' }, 'object', label, admin);
  await addVolume('d1', 'n1');
  await addVolume('d2', 'n2');
  for (const name of ['a', 'b']) await addClaim(name, 'disks');
  await addPod('both', ['a', 'b']);
  const none = "node(s) didn't find available persistent volumes to bind";
  expect((await rejectionOf(bind('both', 'n1'))).message).toContain(none);
  expect((await claim('a')).spec?.volumeName).toBeUndefined();
  await addVolume('d3', 'n1');
  await bind('both', 'n1');
  expect([(await claim('a')).spec?.volumeName, (await claim('b')).spec?.volumeName]).toEqual(['d1', 'd3']);
});

test('only one of two concurrent pods gets a ReadWriteOncePod claim', async () => {
  await addClass('standard', 'folder.berth.dev');
  await addClaim('data', 'standard', ['ReadWriteOncePod']);
  for (const name of ['a', 'b', 'c']) await addPod(name, ['data']);
  await bind('a', 'n1');
  await engine.registry.delete({ resource: 'pods', namespace: 'default', name: 'a' }, { gracePeriodSeconds: 0 }, admin);
  const outcomes = await Promise.allSettled([bind('b', 'n1'), bind('c', 'n1')]);
  expect(outcomes.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
});

test('a volume that every node can reach is used by one node at a time if its access mode requires it', async () => {
  await addClass('net', 'kubernetes.io/no-provisioner');
  const everywhere = { local: undefined, nodeAffinity: undefined, nfs: { server: 'files', path: '/a' } };
  await addVolume('share', '', { ...everywhere, storageClassName: 'net' });
  await addClaim('data', 'net');
  for (const name of ['a', 'b']) await addPod(name, ['data']);
  await bind('a', 'n1');
  expect((await rejectionOf(bind('b', 'n2'))).message).toMatch(/pod a uses claim data on node n1$/);
  await bind('b', 'n1');
});

test('a pod created with a node name gets its local volume there, and a missing claim does not block its creation', async () => {
  await addClass('standard', 'folder.berth.dev');
  await addClaim('data', 'standard');
  await addPod('fixed', ['data', 'missing'], { nodeName: 'n1' });
  expect((await volumeOf('data')).spec?.csi?.volumeAttributes).toEqual({ node: 'n1' });
});

test('claims without a class get the newest default class, and can be expanded if their class allows it', async () => {
  const annotations = { 'storageclass.kubernetes.io/is-default-class': 'true' };
  await addClass('fixed', 'a.example.com', { metadata: { name: 'fixed', annotations } });
  engine.advanceClock(1_000);
  await addClass('flexible', 'b.example.com', {
    metadata: { name: 'flexible', annotations },
    allowVolumeExpansion: true,
  });
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  await create('persistentvolumeclaims', 'default', { metadata: { name: 'a' }, spec });
  expect((await claim('a')).spec?.storageClassName).toBe('flexible');
  await addClaim('b', 'fixed');
  const grow = async (name: string) => {
    const ref = { resource: 'persistentvolumeclaims', namespace: 'default', name };
    await engine.registry.modify(ref, 'status', (now) => ({ ...now, status: { phase: 'Bound' } }), admin);
    const larger = { requests: { storage: '2Gi' } };
    const change = (now: object) => ({ ...now, spec: { ...(now as PersistentVolumeClaim).spec, resources: larger } });
    await engine.registry.modify(ref, 'object', change, admin);
  };
  await grow('a');
  expect((await rejectionOf(grow('b'))).message).toMatch(
    /the storageclass that provisions the pvc must support resize$/,
  );
});
