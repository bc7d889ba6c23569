import { type NodeSystemInfo, volumeFaultOn } from '@berth/api';
import { expect, test } from 'vitest';
import { describedNode, type NodeHealth, nodeStatus } from '../../src/node/node-status.ts';

const facts = { name: 'n1', labels: {}, taints: [], addresses: [], capacity: {}, allocatable: {}, runtimes: [] };
const healthy = { engineResponds: true, problems: {}, images: [] };

function statusOf(health: Partial<NodeHealth>) {
  return nodeStatus({ ...facts, system: {} as NodeSystemInfo }, { ...healthy, ...health });
}

const problem = { reason: 'Some', message: 'do this' };
const types = [
  'MemoryPressure',
  'DiskPressure',
  'PIDPressure',
  'FileSystemUnresponsive',
  'VolumesUnavailable',
  'OrphanedVolumes',
  'CgroupControllersMissing',
  'NetworkUnavailable',
  'AgentDegraded',
];

test('a healthy node reports every problem condition as False, which clears earlier reports', () => {
  expect(statusOf({}).conditions).toMatchObject(types.map((type) => ({ type, status: 'False' })));
});

test('a node describes its missing directories in an annotation', () => {
  const problems = { VolumesUnavailable: { reason: 'DirectoryMissing', message: 'any text', directories: ['old'] } };
  const node = describedNode({ ...facts, system: {} as NodeSystemInfo }, { ...healthy, problems });
  expect(['old', 'new'].map((directory) => volumeFaultOn(node, directory))).toEqual(['DirectoryMissing', undefined]);
});

test.each(types)('the problem %s is a condition with the status True', (type) => {
  const { conditions = [] } = statusOf({ problems: { [type]: problem } });
  expect(conditions.filter(({ status }) => status === 'True')).toEqual([{ type, status: 'True', ...problem }]);
});

test('a node whose engine is unresponsive is not ready', () => {
  expect(statusOf({ engineResponds: false }).conditions?.at(-1)).toMatchObject({ type: 'Ready', status: 'False' });
});

test('a node reports its 50 largest named images, regardless of the order of the engine', () => {
  const image = (sizeBytes: number, ...names: string[]) => ({ id: names.join(), names, sizeBytes, user: '' });
  const small = Array.from({ length: 49 }, (_, at) => image(at, `small-${at}`));
  const images = [...small, image(100, 'b'), image(200), image(100, 'a')];
  const wanted = [
    'a',
    'b',
    ...small
      .slice(1)
      .map(({ names }) => names[0])
      .toReversed(),
  ];
  for (const listed of [images, images.toReversed()])
    expect(statusOf({ images: listed }).images?.map(({ names }) => names?.[0])).toEqual(wanted);
});

test('the digest that the containerd store gives to a loaded image is not reported', () => {
  const image = { id: 'sha256:0', names: ['web:1', 'web@sha256:0'], sizeBytes: 1, user: '' };
  const { images } = statusOf({ images: [{ ...image, isLocal: true }, image] });
  expect(images?.map(({ names }) => names)).toEqual([['web:1'], image.names]);
});
