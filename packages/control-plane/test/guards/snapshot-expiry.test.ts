import { disposableAnnotation, localVolumeDriver, snapshotOfLabel, snapshotSetLabel } from '@berth/api';
import { withCloneRecord } from '@berth/api/volume-copy';
import { VirtualWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { reclaimSnapshots } from '../../src/stacks/snapshot-expiry.ts';
import { type GivenObjects, givenCache } from './given-cache.ts';

const dayMs = 86_400_000;
const freeGiB = { enough: 40, short: 6, full: 1 };

interface Given {
  /** The age in days of each snapshot `VOLUME-SET`. It is on the node n1, or on n2 if its name begins with `far`. */
  readonly ages: Readonly<Record<string, number>>;
  /** Of the node n1. */
  readonly space?: keyof typeof freeGiB;
  readonly objects?: GivenObjects;
  /** The labels of some snapshots, in the place of those of the stack `shop`. */
  readonly labels?: Readonly<Record<string, object>>;
}

/** The names of the snapshots that the leader deletes in its first pass. */
async function deletedOf({ ages, labels = {}, objects, space = 'enough' }: Given): Promise<readonly string[]> {
  const world = new VirtualWorld({ seed: 1 });
  const snapshots = Object.entries(ages).map(([name, days]) => ({
    metadata: {
      ...{ namespace: 'shop', name, labels: labels[name] ?? ofStack('shop') },
      creationTimestamp: new Date(world.clock.wallMs() - days * dayMs).toISOString(),
    },
    status: { boundVolumeSnapshotContentName: name },
  }));
  const contents = Object.keys(ages).map((name) =>
    withCloneRecord(
      { apiVersion: 'snapshot.storage.k8s.io/v1', kind: 'VolumeSnapshotContent', metadata: { name } },
      { id: '1', nodeName: name.startsWith('far') ? 'n2' : 'n1', task: { kind: 'clone', directory: '.snapshot-1' } },
    ),
  );
  const reportOf = (node: string) => ({
    ...{ kind: 'Mount', type: 'xfs', hasReflinks: true, totalBytes: 80 * 2 ** 30 },
    freeBytes: freeGiB[node === 'n1' ? space : 'enough'] * 2 ** 30,
  });
  const cache = givenCache({ snapshots, contents, ...objects });
  const onChange = () => new DisposableStack();
  const deleted: string[] = [];
  const options = {
    ...{ world, log: { warn: () => undefined } },
    cache: { onChange, of: (kind: never) => ({ ...cache.of(kind), by: () => cache.of(kind).list() }) },
    reports: { onChange, get: (_section: unknown, node: string) => ({ report: reportOf(node) }) },
    registry: {
      kinds: { of: () => undefined },
      delete: async (_kind: unknown, { name }: { name: string }) => void deleted.push(name),
    },
  };
  await using _task = reclaimSnapshots(options as never, {} as never);
  await world.runFor(1_000);
  return deleted;
}

function ofStack(name: string): object {
  return { [snapshotOfLabel]: name, [snapshotSetLabel]: 'set' };
}

test('a set is deleted as a whole after seven days, and the snapshots of users stay', async () => {
  const ages = { 'db-a': 8, 'files-a': 8, 'db-b': 6, 'own-c': 30 };
  expect(await deletedOf({ ages, labels: { 'own-c': { [snapshotSetLabel]: 'c' } } })).toEqual(['db-a', 'files-a']);
});

const release = (uid: string, phase?: string) => ({ metadata: { uid }, status: { phase } });

function restore(phase: string, ...sources: (object | undefined)[]) {
  const texts = ['id', 'target', 'backup', 'backupUid', 'namespace', 'snapshot', 'directory', 'replaces', 'signature'];
  const common = { ...Object.fromEntries(texts.map((key) => [key, ''])), bytes: 1 };
  const claims = sources.map((local) => ({ source: JSON.stringify({ ...common, local }) }));
  return { metadata: {}, spec: { claims }, status: { phase } };
}

const snapshot = (name: string) => ({ kind: 'snapshot', name });

test.each<[string, GivenObjects, boolean]>([
  ['its release is active', { stackReleases: [release('b1'), release('a1')] }, true],
  ['its release has ended', { stackReleases: [release('a1', 'Succeeded')] }, false],
  ['another release is active', { stackReleases: [release('ba')] }, false],
  ['a rollback restores it', { restores: [restore('Pending', undefined, snapshot('db-a'))] }, true],
  ['a rollback has restored it', { restores: [restore('Completed', snapshot('db-a'))] }, false],
  ['a rollback restores another set', { restores: [restore('Pending', snapshot('db-b'))] }, false],
  ['a backup and an upload are restored', { restores: [restore('Pending', undefined, { kind: 'upload' })] }, false],
])('whether a set outlasts its age and a full disk if %s', async (_title, objects, stays) => {
  const expected = stays ? [] : ['db-a'];
  expect(await deletedOf({ ages: { 'db-a': 8 }, objects })).toEqual(expected);
  expect(await deletedOf({ ages: { 'db-a': 1 }, objects, space: 'full' })).toEqual(expected);
});

test.each<[string, Given, readonly string[]]>([
  ['with enough space keeps all sets', { ages: { 'db-a': 2, 'db-b': 1.9 } }, []],
  ['that is short gives up the least useful set', { ages: { 'db-a': 2, 'db-b': 1.9 }, space: 'short' }, ['db-b']],
  ['that is short keeps the last set', { ages: { 'db-a': 2 }, space: 'short' }, []],
  ['that is full gives up the last set', { ages: { 'db-a': 2 }, space: 'full' }, ['db-a']],
  ['that is full leaves the sets of other nodes', { ages: { 'db-a': 2, 'far-b': 1.9 }, space: 'full' }, ['db-a']],
  [
    'that is full first loses only its old sets',
    { ages: { 'db-a': 8, 'db-b': 2, 'db-c': 1.9 }, space: 'full' },
    ['db-a'],
  ],
  [
    'that is full thins the stack with the most sets',
    { ages: { 'crm-c': 1, 'db-a': 2, 'db-b': 1.9 }, labels: { 'crm-c': ofStack('crm') }, space: 'full' },
    ['db-b'],
  ],
])('a node %s', async (_title, given, expected) => {
  expect(await deletedOf(given)).toEqual(expected);
});

const source = { namespace: 'shop', namespaceUid: '1', name: 'trial', uid: '2' };
const namespaces = [
  { metadata: { name: 'shop' }, status: { phase: 'Active' } },
  {
    metadata: {
      name: 'copy',
      annotations: { 'berth.dev/sealed': 'true', 'berth.dev/copy-of': JSON.stringify(source) },
    },
    status: { phase: 'Active' },
  },
];
const pod = (namespace: string, phase: string) => ({ metadata: { namespace }, status: { phase } });
const volume = (namespace: string) => ({
  metadata: { annotations: { [disposableAnnotation]: '1' } },
  spec: { csi: { driver: localVolumeDriver }, claimRef: { namespace, uid: '1' } },
});

test.each<[string, GivenObjects, boolean]>([
  ['a running copy', { pods: [pod('shop', 'Running'), pod('copy', 'Running')] }, true],
  [
    'a stopped copy',
    { pods: [pod('shop', 'Running'), pod('copy', 'Failed')], persistentVolumes: [volume('copy')] },
    false,
  ],
  ['the volume of a deleted copy', { persistentVolumes: [volume('copy'), volume('deleted')] }, true],
])('whether a full node keeps its sets while it has %s', async (_title, objects, stays) => {
  const deleted = await deletedOf({ ages: { 'db-a': 1 }, objects: { namespaces, ...objects }, space: 'full' });
  expect(deleted).toEqual(stays ? [] : ['db-a']);
});
