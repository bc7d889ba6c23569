import { withVolumeHistory } from '@berth/api';
import { copyLocations, volumeCopiesOf } from '@berth/api/volume-copy';
import { expect, test } from 'vitest';
import type { Volume } from '../../src/volume-copy/claimed-volume.ts';
import { removableCopies, withKeptStandby } from '../../src/volume-copy/last-copies.ts';
import { GivenCluster } from '../support/given-cluster.ts';

const standby = { nodeName: 'b', spare: 'spare', complete: { directory: 'complete' } };
/** After a failed verification, nothing in the state says that the first copy was finished. */
const move = { phase: 'Copying', passes: 0, attempt: {}, target: { nodeName: 'b', directory: 'moved' } };

const ready = { type: 'Ready', status: 'True' };
const missing = (directory: string) => ({
  type: 'VolumesUnavailable',
  status: 'True',
  reason: 'DirectoryMissing',
  message: `missing: ${directory} (claim default/${directory})`,
});

function given(copies: object, conditions: readonly object[] = [ready], nodeName = 'a') {
  const cluster = new GivenCluster();
  cluster.connect('a');
  cluster.editStatus('nodes', 'a', { conditions });
  cluster.addVolume('data', { copies, nodeName });
  return { cluster, volume: cluster.volume() as Volume };
}

function removed({ cluster, volume }: ReturnType<typeof given>): readonly string[] {
  return removableCopies(volume, copyLocations(volumeCopiesOf(volume)), cluster)
    .map(({ directory }) => directory)
    .toSorted();
}

test.each([
  ['lacks its directory', [ready, missing('data')], 'a'],
  ['lacks the directory of another volume', [ready, missing('other')], 'a'],
  ['is not ready', [], 'a'],
  ['is not connected', [ready], 'b'],
  ['was removed', [ready], 'gone'],
])("the standby copy and the target of a move stay if the volume's node %s", (_what, conditions, nodeName) => {
  expect(removed(given({ move, standby }, conditions, nodeName))).toEqual(['spare']);
});

test('all copies are removed if the node has all its directories', () => {
  expect(removed(given({ move, standby }))).toEqual(['complete', 'moved', 'spare']);
});

test('an unfinished standby copy is removed', () => {
  expect(removed(given({ standby: { ...standby, complete: undefined } }, []))).toEqual(['spare']);
});

test('the standby copy of an outdated volume stays', () => {
  const { cluster, volume } = given({ standby });
  const outdated = withVolumeHistory(volume, { generation: 0, conflict: { generation: 1 } });
  expect(removed({ cluster, volume: outdated })).toEqual(['spare']);
});

test.each([
  ['missing', ['spare'], [ready, missing('data')]],
  ['present', ['complete', 'spare'], [ready]],
])('after a restore that found the directory %s, the copies %j are removed', (_state, expected, conditions) => {
  const { cluster, volume } = given({ standby }, conditions);
  expect(removed(given(volumeCopiesOf(withKeptStandby(volume, cluster))))).toEqual(expected);
});

test('a restore does not change a volume without a standby copy', () => {
  const { cluster, volume } = given({}, []);
  expect(withKeptStandby(volume, cluster)).toEqual(volume);
});
