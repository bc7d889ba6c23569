import { copyOfAnnotation, type Kind, localVolumeDriver, resources, sealAnnotation } from '@berth/api';
import { type StackCopy, stackLabel } from '@berth/api/stack';
import type { BackupPlacement } from '@berth/stack';
import { expect, test } from 'vitest';
import { missingRoom, nodeForBackup, type RoomPorts } from '../../src/copies/copy-room.ts';

const [MiB, GiB] = [2 ** 20, 2 ** 30];

/** A ready node with 2 GiB of memory, half of it used, and a disk of 40 GiB. */
interface NodeSetting {
  readonly architecture?: string;
  readonly ready?: string;
  readonly spec?: object;
  /** Zero stands for a disk that the node has not reported. */
  readonly freeGiB?: number;
  readonly claim?: string;
  /** The memory of each running pod of the stack, in MiB. */
  readonly pods?: Readonly<Record<string, number>>;
  /** The copies that have a pod there. */
  readonly copies?: readonly string[];
}

type Cluster = Readonly<Record<string, NodeSetting>>;

/** The name of a preview has a dot after the stack. */
function copyNamed(name: string): StackCopy {
  const spec = { stack: name.split(/[.-]/)[0], ...(name.includes('.') && { preview: {} }) };
  return { metadata: { name, namespace: 'default', uid: name }, spec } as StackCopy;
}

function objectsOf([name, setting]: [string, NodeSetting]) {
  const { architecture = 'amd64', claim, copies = [], pods = {}, ready = 'True', spec = {} } = setting;
  const conditions = [{ type: 'Ready', status: ready }];
  const csi = { driver: localVolumeDriver, volumeHandle: claim, volumeAttributes: { node: name } };
  const pod = (metadata: object) => ({ metadata, spec: { nodeName: name } });
  const annotationsOf = (uid: string) => ({
    [sealAnnotation]: 'true',
    [copyOfAnnotation]: JSON.stringify({ namespace: 'default', namespaceUid: 'u', name: uid, uid }),
  });
  return {
    [resources.nodes.resource]: [
      {
        metadata: { name, annotations: { 'berth.dev/version': '0.7.0' } },
        spec,
        status: { capacity: { memory: '2Gi' }, conditions, nodeInfo: { architecture } },
      },
    ],
    [resources.pods.resource]: [
      ...Object.keys(pods).map((uid) =>
        pod({ uid, labels: { [stackLabel]: 'shop' }, deletionTimestamp: uid === 'leaving' ? 'now' : undefined }),
      ),
      ...copies.map((uid) => pod({ uid, namespace: uid })),
    ],
    [resources.persistentVolumeClaims.resource]: [{ metadata: { name: claim }, spec: { volumeName: claim } }],
    [resources.persistentVolumes.resource]: [{ metadata: { name: claim }, spec: { csi } }],
    [resources.namespaces.resource]: copies.map((uid) => ({
      metadata: { name: uid, annotations: annotationsOf(uid) },
    })),
    [resources.stackCopies.resource]: copies.map(copyNamed),
  };
}

function portsOf(cluster: Cluster): RoomPorts {
  const objects = Object.entries(cluster).map(objectsOf);
  const of = ({ resource }: Kind) => {
    const all = objects.flatMap((each) => (each[resource] ?? []) as { metadata: { name?: string } }[]);
    return {
      list: () => all,
      get: (key: string) => all.find(({ metadata }) => metadata.name === key.split('/').at(-1)),
    };
  };
  const usageOf = (node: string) => {
    const { copies = [], pods = {} } = cluster[node] ?? {};
    const used = [...Object.entries(pods), ...copies.map((name) => [name, 0] as const)];
    const containers = used.map(([name, size]) => [name, [{ name, usage: { memoryBytes: size * MiB } }]] as const);
    return { node: { memoryBytes: GiB }, pods: new Map(containers) };
  };
  const reportOf = (_section: unknown, node: string) => {
    const { freeGiB = 17 } = cluster[node] ?? {};
    const report = { kind: 'Directory', type: 'ext4', totalBytes: 40 * GiB, freeBytes: freeGiB * GiB };
    return freeGiB === 0 ? undefined : { report };
  };
  return { cache: { of }, usage: { get: usageOf }, reports: { get: reportOf } } as unknown as RoomPorts;
}

function placed(cluster: Cluster, placement: Partial<BackupPlacement> = {}) {
  const backup = { bytes: 5 * GiB, claims: ['data', 'files'], isBound: false, ...placement };
  return nodeForBackup(portsOf(cluster), copyNamed('shop-0'), backup);
}

const own = { claim: 'data' };
const tainted = (...effects: string[]) => ({ spec: { taints: effects.map((effect) => ({ effect })) } });

test.each<[string, Cluster, string]>([
  ['the only node', { a: own }, 'a'],
  ['the first node that lacks the data', { a: own, b: {}, c: {} }, 'b'],
  ['a node that runs a service without data', { a: own, b: { pods: { web: 50 } } }, 'b'],
  ['any node if the volumes are gone', { a: { architecture: 'arm64' } }, 'a'],
  ['its own node if the other has another architecture', { a: own, b: { architecture: 'arm64' } }, 'a'],
  [
    'its own node if its nodes differ in architecture',
    { a: own, b: { claim: 'files', architecture: 'arm64' }, c: {} },
    'a',
  ],
  ['its own node if the other is tainted', { a: own, b: tainted('PreferNoSchedule', 'NoSchedule') }, 'a'],
  ['a node whose taint is only a preference', { a: own, b: tainted('PreferNoSchedule') }, 'b'],
  ['its own node if the other is not ready', { a: own, b: { ready: 'Unknown' } }, 'a'],
  ['its own node if the other is cordoned', { a: own, b: { spec: { unschedulable: true } } }, 'a'],
  ['its own node if the other lacks space', { a: own, b: { freeGiB: 6.5 } }, 'a'],
  ['a node on which exactly the reserve stays free', { a: own, b: { freeGiB: 7 } }, 'b'],
  ['a node that has not reported its disk', { a: own, b: { freeGiB: 0 } }, 'b'],
])('a proof runs on %s', (_title, cluster, nodeName) => {
  expect(placed(cluster)).toEqual({ nodeName });
});

test('a stack that needs files of its node is proved there, unless its volumes are gone', () => {
  const clusters = [{ a: {}, b: own }, { a: {} }];
  expect(clusters.map((cluster) => placed(cluster, { isBound: true }))).toEqual([{ nodeName: 'b' }, { nodeName: 'a' }]);
});

test.each<[Cluster, string]>([
  [
    { a: { ...own, freeGiB: 6 }, b: { freeGiB: 3 } },
    'node a has 6.0 GiB free for volumes, but the backup has 5.0 GiB, and 2.0 GiB must stay free for production',
  ],
  [{ a: { ...own, pods: { db: 500 } }, b: { pods: { web: 300 } } }, 'the copy needs 800 MiB there'],
  [{ a: { ...own, ready: 'False' } }, 'no node that could run the stack is ready and schedulable'],
  [{ a: { ...own, copies: ['shop-1', 'shop-2', 'blog-1'] } }, 'already has 3 copies with data'],
])('a proof is refused with %j', (cluster, text) => {
  expect(placed(cluster)).toEqual({ obstacle: expect.stringContaining(text) });
});

test('a simulated cluster has no node for a proof', () => {
  const backup = { bytes: 0, claims: [], isBound: false };
  expect(nodeForBackup({ reports: undefined } as RoomPorts, copyNamed('shop-0'), backup)).toEqual({
    obstacle: expect.stringContaining('simulated'),
  });
});

test('previews count towards the limit of their own stack only', () => {
  const copies = ['shop.a', 'shop.b', 'shop.c', 'shop.d', 'shop.e', 'blog.f'];
  const refusals = ['shop.new', 'shop.a', 'blog.new', 'shop-0'].map((name) =>
    missingRoom(portsOf({ a: { copies } }), copyNamed(name), []),
  );
  expect(refusals).toEqual([expect.stringContaining('shop already has 5 previews (a, b, c, d, e)'), ...Array(3)]);
});

test('a refusal for memory names a copy on the same node only', () => {
  const remedy = (cluster: Cluster) => missingRoom(portsOf(cluster), copyNamed('shop-0'), [])?.split('. ')[1];
  const pods = { db: 800 };
  expect(remedy({ a: { pods }, b: { copies: ['shop-1'] } })).toMatch(/^The service db uses 800 MiB/);
  expect(remedy({ a: { pods, copies: ['shop-1', 'shop-2'] } })).toBe('The copy shop-1 runs there');
});

test('a pod that is being deleted needs no memory in the copy', () => {
  expect(
    missingRoom(portsOf({ a: { pods: { db: 700, leaving: 100, web: 168 } } }), copyNamed('shop-0'), []),
  ).toBeUndefined();
});
