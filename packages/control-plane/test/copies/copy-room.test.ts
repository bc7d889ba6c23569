import {
  type ApiObject,
  copyOfAnnotation,
  type Kind,
  localVolumeDriver,
  resources,
  sealAnnotation,
  type VolumeFileSystem,
} from '@berth/api';
import { type StackCopy, stackLabel } from '@berth/api/stack';
import { expect, test } from 'vitest';
import { missingRoom, type RoomPorts } from '../../src/copies/copy-room.ts';

const [MiB, GiB] = [2 ** 20, 2 ** 30];
const deleted = { deletionTimestamp: '2026-01-01T00:00:00Z' };
const copy = { metadata: { name: 'shop-0', namespace: 'default', uid: '0' }, spec: { stack: 'shop' } } as StackCopy;

interface Setting {
  readonly ready?: string;
  readonly capacity?: object;
  /** The node of the pods, and that of the volume. */
  readonly nodes?: readonly [pods: string | undefined, volume: string];
  readonly deleted?: object;
  readonly phase?: string;
  readonly claims?: readonly string[];
  readonly isCordoned?: boolean;
  readonly version?: string;
  readonly unenforced?: string;
  readonly nodeBytes?: number;
  readonly stackBytes?: number;
  readonly cacheBytes?: number;
  readonly dataBytes?: number;
  readonly disk?: Partial<VolumeFileSystem>;
  readonly isMeasured?: boolean;
  /** The source namespace of each copy that exists. The first is the one that asks. */
  readonly copies?: readonly string[];
  /** The index of the copy that has the other pod of 700 MiB. */
  readonly copyOfOther?: number;
  readonly isPreview?: true;
  /** Default: `Refill`, which has no baseline. */
  readonly purpose?: StackCopy['spec']['purpose'];
  readonly leaving?: 'pod' | 'namespace';
}

/** One node with 2 GiB of memory and a disk of 40 GiB, on which two pods of the stack share the claim `data`. */
function refusal(setting: Setting): string | undefined {
  const {
    cacheBytes = 0,
    copies = [],
    dataBytes = GiB,
    isMeasured = true,
    nodeBytes = GiB,
    stackBytes = 200 * MiB,
  } = setting;
  const [nodeName, node] = setting.nodes ?? ['n1', 'n1'];
  const conditions = [
    { type: 'Ready', message: 'memory limits', status: setting.ready ?? 'True' },
    ...(setting.unenforced ? [{ type: 'CgroupControllersMissing', status: 'True', message: setting.unenforced }] : []),
  ];
  const pod = (uid: string, stack: string) => ({
    metadata: { name: uid, uid, labels: { [stackLabel]: stack }, ...setting.deleted },
    spec: { nodeName },
    status: { phase: setting.phase },
  });
  const [blog, leaving] = [pod('other', 'blog'), (what: string) => setting.leaving === what && deleted];
  const other = {
    ...blog,
    metadata: { ...blog.metadata, namespace: `copy-${setting.copyOfOther}`, ...leaving('pod') },
  };
  const csi = { driver: localVolumeDriver, volumeHandle: 'pv', volumeAttributes: { node } };
  const objects: Record<
    string,
    readonly { readonly metadata: ApiObject['metadata']; readonly [field: string]: unknown }[]
  > = {
    [resources.nodes.resource]: [
      {
        metadata: { name: 'n1', annotations: { 'berth.dev/version': setting.version ?? '0.7.0' } },
        spec: { unschedulable: setting.isCordoned },
        status: { capacity: setting.capacity ?? { memory: '2Gi' }, conditions },
      },
    ],
    [resources.pods.resource]: [pod('db', 'shop'), pod('web', 'shop'), other],
    [resources.stackCopies.resource]: [
      { metadata: { name: 'shop-1' }, spec: { stack: 'shop', ...(setting.isPreview && { preview: {} }) } },
    ],
    [resources.persistentVolumeClaims.resource]: [{ metadata: { name: 'data' }, spec: { volumeName: 'pv' } }],
    [resources.persistentVolumes.resource]: [{ metadata: { name: 'pv' }, spec: { csi } }],
    [resources.namespaces.resource]: copies.map((namespace, at) => {
      const source = JSON.stringify({ namespace, namespaceUid: 'u', name: `shop-${at}`, uid: String(at) });
      return {
        metadata: {
          name: `copy-${at}`,
          annotations: { [sealAnnotation]: 'true', [copyOfAnnotation]: source },
          ...setting.deleted,
          ...leaving('namespace'),
        },
      };
    }),
  };
  const of = ({ resource }: Kind) => ({
    list: () => objects[resource],
    get: (key: string) => objects[resource]?.find(({ metadata }) => metadata.name === key.split('/').at(-1)),
  });
  const activity = { volumes: [{ claim: 'data', usedBytes: dataBytes }] };
  const usage = {
    node: { memoryBytes: nodeBytes, fileCacheBytes: cacheBytes },
    pods: new Map([
      ['db', [{ name: 'db', usage: { memoryBytes: stackBytes, fileCacheBytes: cacheBytes } }]],
      ['other', [{ usage: { memoryBytes: 700 * MiB } }]],
    ]),
    activity: { pods: new Map(['db', 'web'].map((uid) => [uid, activity])) },
  };
  const disk = { kind: 'Directory', type: 'ext4', totalBytes: 40 * GiB, freeBytes: 17 * GiB, ...setting.disk };
  const ports = {
    cache: { of },
    usage: { get: () => (isMeasured ? usage : undefined) },
    reports: { get: () => (isMeasured ? { report: disk } : undefined) },
  };
  const spec = { ...copy.spec, purpose: setting.purpose ?? 'Refill' };
  return missingRoom(ports as unknown as RoomPorts, { ...copy, spec }, setting.claims ?? ['data']);
}

test.each<[string, Setting]>([
  ['a small stack on a server with 2 GiB', {}],
  ['a stack that leaves exactly the margin', { stackBytes: 768 * MiB }],
  [
    'a database whose cache fills the memory',
    { nodeBytes: 1900 * MiB, stackBytes: 1400 * MiB, cacheBytes: 1200 * MiB },
  ],
  ['data that leaves exactly the reserve', { dataBytes: 10 * GiB }],
  ['three times as much data with reflinks', { dataBytes: 30 * GiB, disk: { hasReflinks: true } }],
  [
    'a full loop file that can grow',
    { disk: { totalBytes: GiB, freeBytes: 0, diskFreeBytes: 20 * GiB, growableBytes: 9 * GiB } },
  ],
  ['a node that has reported no figures yet', { isMeasured: false }],
  ['a node that has not reported its capacity', { capacity: {} }],
  ['a stack whose pods have no node yet', { nodes: [undefined, 'n1'] }],
  ['a claim without a volume', { claims: ['new'], dataBytes: 100 * GiB }],
  ['a stack without data on a cordoned node', { isCordoned: true, claims: [] }],
  ['a large pod that has ended', { stackBytes: GiB, phase: 'Succeeded' }],
  [
    'a large pod and other copies that are being deleted',
    { stackBytes: GiB, deleted, copies: Array(5).fill('default') },
  ],
  ['a node without CPU limits', { unenforced: 'CPU limits are not enforced' }],
  ['the third copy of a namespace', { copies: ['default', 'default', 'default', 'staging'] }],
])('there is room for %s', (_title, setting) => {
  expect(refusal(setting)).toBeUndefined();
});

test.each<[Setting, string]>([
  [
    { stackBytes: 800 * MiB },
    'node n1 has 1.0 GiB of memory available, but the copy needs 800 MiB there, and 256 MiB must stay',
  ],
  [{ stackBytes: 0, nodeBytes: 1750 * MiB }, 'the copy needs 64 MiB there'],
  [
    { dataBytes: 12 * GiB },
    'node n1 has 17 GiB free for volumes, but a copy of 12 GiB of data needs 18 GiB, and 2.0 GiB must stay free for production. Free some space there, or give the node reflinks with "berth node storage n1 --loop-file"',
  ],
  [{ dataBytes: 32 * GiB, disk: { hasReflinks: true } }, 'a copy of 32 GiB of data needs 16 GiB'],
  [{ dataBytes: 0, disk: { freeBytes: GiB } }, 'has 1.0 GiB free for volumes, but 2.0 GiB must stay free'],
  [{ ready: 'Unknown' }, 'node n1 has data or services of the stack, and is not ready'],
  [{ isCordoned: true }, 'node n1 has data of the stack, and is cordoned'],
  [{ nodes: ['n2', 'n1'] }, 'node n2 has data or services'],
  [{ nodes: ['n1', 'n2'] }, 'node n2 has data or services'],
  [{ unenforced: 'CPU limits and memory limits are not enforced' }, 'node n1 cannot limit the memory of a copy'],
  [{ copies: ['default', 'default', 'default', 'default'] }, 'already has 3 copies with data (shop-1, shop-2, shop-3)'],
])('a copy is refused with %j', (setting, text) => {
  expect(refusal(setting)).toContain(text);
});

test('a refusal names the service that needs more than half of the memory', () => {
  const remedyWith = (size: number) => refusal({ stackBytes: size * MiB, nodeBytes: 1750 * MiB })?.split('. ')[1];
  expect([800, 32].map(remedyWith)).toEqual([
    'The service db uses 800 MiB, and would do so in the copy too',
    'Stop other services there, or add memory',
  ]);
});

test('the memory of a copy counts as free once it is being deleted, and a refusal names a copy that stays', () => {
  const full: Setting = { nodeBytes: 1750 * MiB, copies: ['default', 'default', 'staging'], copyOfOther: 1 };
  expect([refusal({ ...full, leaving: 'pod' }), refusal({ ...full, leaving: 'namespace' })]).toEqual([
    undefined,
    undefined,
  ]);
  const remedy = (copyOfOther: number) => refusal({ ...full, copyOfOther })?.match(/The (?:copy|preview) .*/)?.[0];
  expect([0, 1, 2].map(remedy)).toEqual([
    undefined,
    'The copy shop-1 runs there. Wait until it ends, or remove it with "berth stack rm shop --copy shop-1 -n default"',
    undefined,
  ]);
  expect(refusal({ ...full, isPreview: true })).toMatch(/The preview 1 runs there.* --copy 1 /);
});

test('without reflinks, a rehearsal also needs space for its baseline', () => {
  const [fitting, larger] = [6, 7].map((size) => refusal({ purpose: 'Rehearsal', dataBytes: size * GiB }));
  expect([fitting, larger]).toEqual([undefined, expect.stringContaining('a copy of 7.0 GiB of data needs 18 GiB')]);
});

test('a copy waits for the upgrade of its node', () => {
  expect(refusal({ version: '0.6.0' })).toContain('the agent of node n1 cannot read the data of a copy yet');
});

test('reflinks are suggested only if the copy would fit with them', () => {
  expect([30, 31].map((size) => refusal({ dataBytes: size * GiB })?.includes('reflinks'))).toEqual([true, false]);
});

test('a simulated cluster has no room', () => {
  expect(missingRoom({ reports: undefined } as RoomPorts, copy, [])).toContain('simulated');
});
