import { expect, test } from 'vitest';
import { dockerContainersError } from '../src/stack/docker-containers.ts';

const errorOf = (container: unknown) => dockerContainersError(JSON.stringify({ web: container }));

test('the settings of a stack are valid, also with a key of a later release', () => {
  const tmpfs = { '/tmp': ['size=50%', 'size=1G', 'mode=1777', 'uid=1', 'nr_inodes=4k', 'exec', 'ro'] };
  const files = { '/run/secrets/.key': { uid: 1, source: { uid: 0, gid: 0, mode: 0o600 } } };
  expect(errorOf({ tmpfs, files, fill: ['/data'], unset: ['a.b'], sharesIpc: true, later: 1 })).toBeUndefined();
});

test.each([
  ...['bind', 'rshared', 'remount', 'size=1m,bind', 'SIZE=1m', 'mode=999', 'uid=-1', 'exec\n', 1].map((option) => ({
    tmpfs: { '/tmp': [option] },
  })),
  ...['', '/', 'key', '/a/', '/a//b', '/a/./b', '/a/../b', '/a/..'].map((path) => ({ files: { [path]: {} } })),
  { files: { '/key': { mode: 0o4755 } } },
  { files: { '/key': { source: { uid: -1 } } } },
  { files: { '/key': { gid: '1' } } },
  { sharesIpc: 'true' },
  { fill: ['/a/../b'] },
  { unset: ['NAME=value'] },
])('%j is refused', (container) => {
  expect(errorOf(container)).toMatch(/^must be /);
});
