import {
  awaitedCopy,
  ImageReports,
  imagePlacement,
  imagePlacementInputs,
  imageRecordKey,
  imageUses,
  isOnlyCopy,
  type LoadedImage,
  type Node,
  resources,
  withCopy,
  withImage,
} from '@berth/api';
import { dice, randomCases } from '@berth/testing';
import { describe, expect, test } from 'vitest';
import { FakeCluster } from '../../../test/support/controllers/fake-cluster.ts';
import { namespace, pod } from '../../../test/support/controllers/fixtures.ts';
import { Loops } from '../../../test/support/controllers/loops.ts';
import { loadedImageController } from '../src/loaded-images.ts';
import { obstacleOf } from '../src/node-lifecycle/removal-obstacles.ts';

const { loadedImages } = resources;
const image = 'berth.local/default/web:latest';
const idOf = (version: number): string => String(version).padStart(64, '0');
const spec = { image, architecture: 'amd64', contentId: idOf(1), namespaceUid: 'now', loadedAtMs: 1_000 };
const key = imageRecordKey(spec);
const words = (text = ''): string[] => text.split(' ').filter(Boolean);

/** Such as `a1:lost`: the first letter is the zone, and the state is `lost`, `cordoned`, `earlier` or `arm`. */
function nodeOf(text: string): Node {
  const [name = '', state] = text.split(':');
  const labels = {
    'topology.kubernetes.io/zone': name.slice(0, 1),
    'kubernetes.io/arch': state === 'arm' ? 'arm64' : 'amd64',
  };
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels, annotations: { 'berth.dev/version': state === 'earlier' ? '0.2.0' : '0.3.0' } },
    spec: { unschedulable: state === 'cordoned' },
    status: { conditions: [{ type: 'Ready', status: state === 'lost' ? 'Unknown' : 'True' }] },
  };
}

function recordOn(held: string, failed = '', more: LoadedImage['copies'] = {}): LoadedImage {
  const copies = { nodes: words(held), failures: words(failed).map((node) => ({ node, message: 'full' })), ...more };
  return { ...withImage(undefined, spec), copies, placement: { state: 'Stored', usedBy: 'Workload' } };
}

const backup = { target: 't', backupUid: 'b', namespace: 'default', snapshot: 's' };

test.each([
  ['a1', { held: 'a1' }, 'Stored', 'a1', ''],
  ['a1 a2 a3', { held: 'a3' }, 'Degraded', 'a1 a3', 'a1'],
  ['a1 a2 b1', { held: 'a1 a2' }, 'Copying', 'a1 a2 b1', 'b1'],
  ['a1 a2 b1 b2', { held: 'a1 a2 b2' }, 'Stored', 'a1 b2', ''],
  ['a1 b1:lost b2:cordoned b3:earlier b4:arm', { held: 'a1 b1' }, 'Stored', 'a1 b1', ''],
  ['a1 b1 b2 b3:cordoned', { held: 'a1', pods: 'b2 b3' }, 'Degraded', 'a1 b2', 'b2 b3'],
  ['a1 b1 b2', { held: 'a1', failed: 'b1' }, 'Degraded', 'a1 b2', 'b2'],
  ['a1 b1 b2', { held: 'a1', failed: 'b1', pods: 'b1' }, 'Degraded', 'a1 b2', 'b1 b2'],
  ['a1 a2 b1 b2', { held: 'a1', failed: 'b2 b1' }, 'Degraded', 'a1 a2 b2', 'a2 b2'],
  ['a1 a2 b1', { held: 'a1 a2', failed: 'b1' }, 'Degraded', 'a1 a2 b1', 'b1'],
  ['a1 a2 b1 b2', { held: 'a1 a2', failed: 'b1' }, 'Copying', 'a1 a2 b2', 'b2'],
  ['a1:lost a2', { held: 'a1' }, 'Unavailable', 'a1 a2', ''],
  ['a1', { held: '', backup }, 'Degraded', 'a1', 'a1'],
  ['a1:arm', { held: '', backup }, 'Unavailable', '', ''],
] as [string, { held: string; failed?: string; pods?: string; backup?: typeof backup }, string, string, string][])(
  'on the nodes %s with %j, an image is %s, kept on "%s" and copied to "%s"',
  (nodes, { failed, held, pods, ...more }, ...expected) => {
    const use = { usedBy: 'Workload', podNodes: new Set(words(pods)) } as const;
    const {
      keptOn = [],
      pendingNodes = [],
      state,
    } = imagePlacement(recordOn(held, failed, more), words(nodes).map(nodeOf), use);
    expect([state, keptOn.join(' '), pendingNodes.join(' ')]).toEqual(expected);
  },
);

test.each([
  ['a1', 'a1', '', false, true],
  ['a1 a2', 'a1', 'a2', true, true],
  ['a1:lost a2 a3', 'a1 a2', '', false, false],
  ['a1 a2:lost', 'a1 a2', '', false, true],
  ['a1 a2 a3', 'a1 a2', '', true, false],
  ['a1 a2 a3', 'a1 a2', 'a3', false, false],
  ['a1 a2:lost', 'a2', '', false, false],
])(
  'of %s, "%s" have the image and "%s" failed: the drain of a1 waits (%s), its removal loses it (%s)',
  (names, held, failed, ...expected) => {
    const verdicts = (record: LoadedImage) =>
      [awaitedCopy, isOnlyCopy].map((ask) => Boolean(ask(record, words(names).map(nodeOf), 'a1')));
    expect(verdicts(recordOn(held, failed))).toEqual(expected);
    expect(verdicts({ ...recordOn(held, failed), placement: { state: 'Unused' } })).toEqual([false, false]);
  },
);

test('the copies of different images begin on different nodes', () => {
  const record = { ...recordOn('', '', { backup }), spec: { ...spec, contentId: '000002' } };
  expect(imagePlacement(record, words('a1 a2 a3').map(nodeOf), { usedBy: 'Workload' }).keptOn).toEqual(['a1', 'a3']);
});

test('a load keeps the copies of the same image, and makes those of another outdated', () => {
  const before = recordOn('a1', '', { outdatedNodes: ['a2'] });
  expect(withImage(before, spec).copies).toEqual(before.copies);
  expect(withImage(before, { ...spec, contentId: idOf(2) }).copies).toEqual({ outdatedNodes: ['a1', 'a2'] });
});

const template = { spec: { containers: [{ name: 'web', image: 'berth.local/default/web' }] } };
const seeded = (seed: object) => ({
  annotations: { 'engine.berth.dev/web': JSON.stringify({ seeds: { v: { image, path: '/files', ...seed } } }) },
});

test.each([
  ['deployments.apps', { spec: { replicas: 0, template } }, 'Workload'],
  ['cronjobs.batch', { spec: { jobTemplate: { spec: { template } } } }, 'Workload'],
  ['jobs.batch', { spec: { template } }, 'Workload'],
  ['jobs.batch', { spec: { template }, status: { conditions: [{ type: 'Failed', status: 'True' }] } }, 'Revision'],
  ['replicasets.apps', { spec: { replicas: 0, template } }, 'Revision'],
  ['controllerrevisions.apps', { data: { spec: { template } } }, 'Revision'],
  [
    'controllerrevisions.apps',
    { data: { spec: { template: { spec: { containers: [null, { image: 1 }] } } } } },
    undefined,
  ],
  ['pods', { spec: { volumes: [{ image: { reference: image } }] } }, 'Workload'],
  ['pods', pod('p', { metadata: seeded({}) }), 'Workload'],
  ['pods', pod('p', { metadata: seeded({ fromPod: 'old' }) }), undefined],
  ['pods', { ...template, status: { phase: 'Succeeded' } }, undefined],
  ['pods', { spec: { containers: [{ image: 'berth.local/other/web' }] } }, undefined],
])('%s with %j use the image as %s', (resource, object, usedBy) => {
  const uses = imageUses('default', (kind) => (kind.resource === resource ? [object as never] : []));
  expect(uses.get(image)?.usedBy).toBe(usedBy);
});

const copy = (version: number, loadedAtMs: number, owners = ['now']) => ({
  images: [{ image, contentId: idOf(version), sizeBytes: 1, loadedAtMs, owners }],
});

describe('the reports of nodes', () => {
  /** Version 1 was loaded after one second, and got its record after five. */
  const known = (held: string): LoadedImage => ({
    ...recordOn(held),
    metadata: { creationTimestamp: '1970-01-01T00:00:05Z' },
  });
  const nodes = words('a1 a2 a3:earlier').map(nodeOf);

  test.each([
    ['give the last load of 0.2.0 a record', undefined, { a1: copy(1, 1), a2: copy(2, 2) }, '2 on a2'],
    ['give a tag in a shared engine a record', undefined, { a1: copy(1, 1, []) }, '1 on a1'],
    ['give a later namespace nothing', undefined, { a1: copy(1, 1, ['earlier']) }, undefined],
    ['may be malformed', undefined, { a1: { images: [null, { image }] }, a2: { images: 1 } }, undefined],
    ['correct the record when a node is upgraded later', known('a1'), { a2: copy(2, 2_000) }, '2 on a2'],
    [
      'take the last of several loads before the record',
      known('a1'),
      { a1: copy(1, 3_000), a2: copy(2, 2_000) },
      '1 on a1',
    ],
    ['follow a load during a downgrade', known('a1 a3'), { a1: copy(2, 9_000) }, '2 on a1'],
    ['never bring an older image back', known(''), { a2: copy(2, 1_000) }, '1 on '],
    ['do not trust the time of a returning node', known('removed'), { a2: copy(2, 9_000) }, '1 on '],
    ['do not replace the copy of another node', known('a1 a2'), { a1: copy(1, 1), a2: copy(2, 5_000) }, '1 on a1'],
    ['do not replace the copy of a lost node', known('a1 a2 a3 removed'), { a2: copy(2, 9_000) }, '1 on a1,a3'],
    ['do not follow "docker tag"', known('a1'), { a1: copy(2, 9_000, []) }, '1 on '],
    [
      'replace the record of an earlier namespace',
      { ...known('a1'), spec: { ...spec, namespaceUid: 'earlier' } },
      { a2: copy(1, 1) },
      '1 on a2',
    ],
  ])('%s', (_title, before, reports: Readonly<Record<string, unknown>>, expected) => {
    const after = new ImageReports(
      nodes,
      (name) => reports[name],
      () => 'now',
    ).applyTo(key, before);
    expect(after && `${Number(after.spec.contentId)} on ${after.copies?.nodes}`).toBe(expected);
  });
});

function clusterWith(nodes: readonly string[], held: string) {
  const cluster = new FakeCluster();
  const loops = new Loops(cluster, [loadedImageController]);
  cluster.create('namespaces', { ...namespace('default'), metadata: { name: 'default', uid: 'now' } });
  for (const name of nodes) cluster.create('nodes', { ...nodeOf(name) });
  cluster.create('pods', pod('web', template));
  cluster.create(loadedImages.resource, { ...recordOn(held) });
  loops.settle();
  return { cluster, loops, record: () => cluster.of(loadedImages).get(key) ?? expect.unreachable() };
}

describe('a shared image', () => {
  const shared = { ...spec, image: 'web:1' };
  const record = { ...withImage(undefined, shared), copies: { nodes: ['a1'] } };
  const images = [{ names: ['web:1', 'web@sha256:1'] }];
  const reports = (nodes: readonly Node[], copies: Readonly<Record<string, readonly number[]>>) =>
    new ImageReports(
      nodes,
      (name) => {
        const [version, loadedAtMs = 0] = copies[name] ?? [];
        return version && { images: copy(version, loadedAtMs, []).images.map((each) => ({ ...each, image: 'web:1' })) };
      },
      () => 'now',
    );

  test.each([
    ['follows a node that had it, whatever its clock', { a1: [2, 0], a2: [1, 2_000] }, '2 on a1'],
    ['follows a later load on any node', { a2: [2, 2_000] }, '2 on a2'],
    ['follows a later load while its node still has it', { a1: [1, 0], a2: [2, 2_000] }, '2 on a2'],
    ['does not follow a returning node', { a1: [1, 0], a2: [2, 1_000] }, '1 on a1'],
  ])('%s', (_title, copies, expected) => {
    const reported = reports(words('a1 a2').map(nodeOf), copies);
    const after = reported.applyTo(imageRecordKey(shared), record);
    expect(`${Number(after?.spec.contentId)} on ${after?.copies?.nodes}`).toBe(expected);
    expect(reported.applyTo(imageRecordKey(shared), after)).toEqual(after);
  });

  test('is copied for a pod of any namespace, until a node pulls its name', () => {
    const { cluster, loops } = clusterWith(['a1', 'a2'], 'a1');
    const placement = () => {
      loops.settle();
      return cluster.of(loadedImages).get(imageRecordKey(shared))?.placement;
    };
    cluster.create('namespaces', { ...namespace('kube-system'), metadata: { name: 'kube-system', uid: 'now' } });
    cluster.create(loadedImages.resource, record);
    expect(placement()?.state).toBe('Unused');
    cluster.create('pods', pod('user', { spec: { containers: [{ name: 'web', image: 'web:1' }] } }));
    expect(placement()?.pendingNodes).toEqual(['a2']);
    cluster.editStatus('nodes', 'a2', { images });
    expect(placement()).toBeUndefined();
    expect([...reports(cluster.of(resources.nodes).list(), { a1: [1] }).keys()]).toEqual([]);
  });
});

test('a lost node with the only copy is not removed automatically', () => {
  const { cluster } = clusterWith(['a1:lost', 'a2:lost'], 'a1');
  const obstacles = cluster
    .of(resources.nodes)
    .list()
    .map((node) => obstacleOf(node, cluster)?.message);
  expect(obstacles).toEqual([`it holds image ${image}`, undefined]);
});

test('the images of a terminating namespace are no problem while its pods stop', () => {
  const { cluster, loops, record } = clusterWith(['a1:lost'], 'a1');
  cluster.delete('namespaces', 'default');
  loops.settle();
  expect(record().placement?.state).toBe('Unused');
});

test('a record is deleted when nothing uses its name, and no node has any image under it', () => {
  const { cluster, loops, record } = clusterWith([], '');
  expect(record().placement?.state).toBe('Unavailable');
  cluster.editStatus('pods', 'default/web', { phase: 'Failed' });
  const counts = [{ nodes: ['a1'] }, { outdatedNodes: ['a1'] }, {}].map((copies) => {
    cluster.edit(loadedImages.resource, key, () => ({ copies }));
    loops.settle();
    return cluster.all(loadedImages.resource).length;
  });
  expect(counts).toEqual([1, 1, 0]);
});

test('the last load survives losses, returns, cordons and replacements of nodes whose disks are always full', () => {
  const names = words('a1 a2 a3 b1 b2 c1');
  const zones = (list: readonly string[]): number => Math.min(2, new Set(list.map(([zone]) => zone)).size);
  for (let seed = 1; seed <= randomCases(100); seed++) {
    const roll = dice(seed);
    const { cluster, loops, record } = clusterWith(names, 'a1');
    const disks = new Map([['a1', 1]]);
    const states = new Map<string, string>();
    const isUp = (name: string): boolean => states.get(name) !== 'lost';
    const holders = () => names.filter((name) => disks.get(name) === version);
    const write = (next: LoadedImage | undefined) => cluster.edit(loadedImages.resource, key, () => ({ ...next }));
    let version = 1;
    const work = (name: string): void => {
      const reportOf = (each: string) =>
        isUp(each) && (disks.has(each) ? copy(disks.get(each) ?? 0, 0) : { images: [] });
      write(new ImageReports(cluster.of(resources.nodes).list(), reportOf, () => 'now').applyTo(key, record()));
      loops.settle();
      const { keptOn, pendingNodes } = record().placement ?? {};
      if (isUp(name) && !keptOn?.includes(name)) disks.delete(name);
      if (isUp(name) && pendingNodes?.includes(name) && holders().some(isUp)) disks.set(name, version);
    };
    for (let step = 0; step < 40; step++) {
      const name = names[roll(names.length)] ?? '';
      const event = words('lost cordoned up up replaced loaded')[roll(6)] ?? '';
      work(name);
      if (event === 'replaced' && !isOnlyCopy(record(), cluster.of(resources.nodes).list(), name)) disks.delete(name);
      if (event === 'loaded') {
        disks.set(name, ++version);
        write(withCopy(withImage(record(), { ...spec, contentId: idOf(version) }), name));
      }
      states.set(name, event);
      const node = nodeOf(`${name}:${event}`);
      cluster.edit('nodes', name, () => ({ spec: node.spec }));
      cluster.editStatus('nodes', name, { ...node.status });
      expect(holders(), `seed ${seed}`).not.toEqual([]);
      if (roll(3) > 0 || !holders().some(isUp)) continue;
      for (const each of [...names, ...names]) work(each);
      const usable = names.filter((each) => isUp(each) && states.get(each) !== 'cordoned');
      const kept = holders().filter((each) => usable.includes(each));
      expect([kept.length, zones(kept), loops.resyncWrites()], `seed ${seed}`).toEqual([
        Math.min(2, usable.length),
        zones(usable),
        [],
      ]);
    }
  }
});

test.each(['a1:lost', 'a1:earlier', 'a1:arm', 'a1:cordoned', 'b1'])(
  'a change from a1 to %s concerns the placement',
  (text) => {
    expect(imagePlacementInputs(nodeOf(text))).not.toEqual(imagePlacementInputs(nodeOf('a1')));
  },
);

test('the loss of a node with an earlier agent concerns the placement', () => {
  const earlier = nodeOf('a1:earlier');
  expect(imagePlacementInputs({ ...earlier, status: {} })).not.toEqual(imagePlacementInputs(earlier));
});
