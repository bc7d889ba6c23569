import type { NodeSystemInfo } from '@berth/api';
import { expect, test } from 'vitest';
import { type NodeHealth, nodeStatus } from '../src/node/node-status.ts';

function statusOf(health: Partial<NodeHealth>) {
  const facts = { name: 'n1', labels: {}, taints: [], addresses: [], capacity: {}, allocatable: {}, runtimes: [] };
  const well = { engineAnswers: true, memoryPressure: false, diskPressure: false, images: [] };
  return nodeStatus({ ...facts, system: {} as NodeSystemInfo }, { ...well, ...health });
}

test.each<[Partial<NodeHealth>, readonly string[]]>([
  [{}, ['MemoryPressure False', 'DiskPressure False', 'PIDPressure False']],
  [{ memoryPressure: true }, ['MemoryPressure True', 'DiskPressure False', 'PIDPressure False']],
  [{ diskPressure: true }, ['MemoryPressure False', 'DiskPressure True', 'PIDPressure False']],
  [{ engineAnswers: false }, ['MemoryPressure False', 'DiskPressure False', 'PIDPressure False', 'Ready False']],
])('a node with %j says %j', (health, wanted) => {
  expect(statusOf(health).conditions?.map(({ status, type }) => `${type} ${status}`)).toEqual(wanted);
});

test('a node names its 50 largest images that have a name, in whatever order the engine lists them', () => {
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
