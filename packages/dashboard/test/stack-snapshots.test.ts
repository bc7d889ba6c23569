import { expect, test } from 'vitest';
import { restorableSets } from '../src/page/model/stack-snapshots.ts';

test('a release is offered only while all of its snapshots are ready', () => {
  const releases = [1, 2, 3, 4].map((number) => ({
    number,
    result: 'served',
    snapshots: { db: `db-${number}`, files: `files-${number}` },
  }));
  const names = ['db-1', 'files-1', 'db-2', 'db-3', 'files-3', 'db-4', 'files-4'];
  const snapshots = names.map((name) => ({ metadata: { name }, status: { readyToUse: name !== 'db-3' } }));
  expect(restorableSets(releases as never, snapshots as never).map(({ release }) => release.number)).toEqual([4, 1]);
});
