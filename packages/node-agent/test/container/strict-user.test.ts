import { FakeWorld } from '@berth/testing';
import { pack } from 'tar-stream';
import { expect, test } from 'vitest';
import { dockerIds, strictIds } from '../../src/container/strict-user.ts';
import { FakeEngine } from '../../src/engine/fake-engine.ts';

function idsOf(
  user: string,
  supplementalGroups: readonly (string | number)[] = [],
  passwd = 'file',
  lookUp: typeof dockerIds = strictIds,
) {
  const archive = pack();
  if (passwd === 'link') archive.entry({ name: 'etc/passwd', type: 'symlink', linkname: 'other' });
  else archive.entry({ name: 'etc/passwd' }, 'root:x:0:0\napp:x:1000:1001\n');
  archive.entry({ name: 'etc/group' }, 'disk:x:6:app\n77:x:6:\n');
  archive.finalize();
  const engine = new FakeEngine({ world: new FakeWorld(), images: {} });
  engine.inspectImage = async () => ({ id: 'web', names: [], sizeBytes: 0, user: 'app' });
  engine.imageFiles = async () => archive as AsyncIterable<Uint8Array>;
  return lookUp({ engine, image: 'web', labels: {} }, { user, supplementalGroups });
}

test.each([
  ['', [1000, 1001, 5]],
  ['1000', [1000, 1001, 5]],
  ['1000:5', [1000, 5]],
  ['app:disk', [1000, 6, 5]],
  ['9', [9, 0, 5]],
])('the user "%s" gets the IDs %j', async (user, ids) => {
  expect(await idsOf(user, [5])).toEqual(ids);
});

test('a container whose IDs are uncertain is refused', async () => {
  await expect(idsOf('nobody')).rejects.toThrow('/etc/passwd has no entry "nobody"');
  await expect(idsOf('1:1', [77])).rejects.toThrow('the group named "77"');
  await expect(idsOf('1', [], 'link')).rejects.toThrow('not a regular file');
  expect(await idsOf('1:2', [], 'link')).toEqual([1, 2]);
});

test.each([
  ['', [1000, 1001, 6, 5]],
  ['1000', [1000, 1001, 6, 5]],
  ['app:9', [1000, 9, 5]],
  ['9:disk', [9, 6, 5]],
  ['9', [9, 0, 5]],
  ['nobody', undefined],
])('in Docker, the user "%s" gets the IDs %j', async (user, ids) => {
  expect(await idsOf(user, [5], 'file', dockerIds)).toEqual(ids);
});
