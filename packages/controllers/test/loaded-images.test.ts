import { type Node, resources } from '@berth/api';
import {
  ImageReports,
  imagePlacementInputs,
  imageRecordKey,
  isOnlyCopy,
  type LoadedImage,
  withCopy,
  withImage,
} from '@berth/api/images';
import { dice, randomCases } from '@berth/testing';
import { describe, expect, test } from 'vitest';
import { FakeCluster } from '../../../test/support/controllers/fake-cluster.ts';
import { namespace, pod } from '../../../test/support/controllers/fixtures.ts';
import {
  copy,
  idOf,
  image,
  key,
  nodeOf,
  recordOn,
  spec,
  template,
  words,
} from '../../../test/support/controllers/image-fixtures.ts';
import { Loops } from '../../../test/support/controllers/loops.ts';
import { imageProblems } from '../../api/src/health/image-health.ts';
import { loadedImageController } from '../src/loaded-images.ts';
import { obstacleOf } from '../src/node-lifecycle/removal-obstacles.ts';

const { loadedImages } = resources;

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

test('a copy to a new node is a problem only after ten minutes', () => {
  const record = clusterWith(['a1', 'a2'], 'a1').record();
  const list = ((kind: unknown) => (kind === loadedImages ? [record] : [])) as Parameters<typeof imageProblems>[0];
  const codesAfter = (minutes: number) =>
    imageProblems(list, Date.parse(record.placement?.since ?? '') + minutes * 60_000).map(({ code }) => code);
  expect([codesAfter(9), codesAfter(10)]).toEqual([[], ['ImageDegraded']]);
});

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

test.each(['a1:lost', 'a1:arm', 'a1:cordoned', 'b1'])('a change from a1 to %s concerns the placement', (text) => {
  expect(imagePlacementInputs(nodeOf(text))).not.toEqual(imagePlacementInputs(nodeOf('a1')));
});
