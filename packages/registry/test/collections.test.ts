import { forbidden, notFound, resources } from '@berth/api';
import { expect, test } from 'vitest';
import { admin, configMap, newest, openTestRegistry } from '../../../test/support/registry/registry-fixture.ts';
import { selectionOf } from '../src/read/object-selection.ts';

const resource = { group: '', resource: 'configmaps' };

test.each([
  ['was deleted concurrently', notFound(resource, 'b'), 'done'],
  ['may not be deleted', forbidden(resource, 'b', 'it is guarded'), 'configmaps "b" is forbidden: it is guarded'],
  ['cannot be deleted', new Error('the disk is full'), expect.stringContaining('Internal error')],
])('deletecollection reports whether it succeeded when one object %s', async (_what, failure, outcome) => {
  await using engine = await openTestRegistry({
    admission: () => [
      {
        name: 'failing',
        appliesTo: (_kind, operation) => operation === 'delete',
        permit({ name }) {
          if (name.name === 'b') throw failure;
        },
      },
    ],
  });
  const { registry } = engine;
  for (const name of ['a', 'b', 'c']) await registry.create('configmaps', 'default', configMap(name), admin);
  const selection = selectionOf(resources.configMaps, { namespace: 'default' });
  const actual = await registry.typed.deleteAll(resources.configMaps, selection, {}, {}, admin).then(
    () => 'done',
    ({ message }: Error) => message,
  );
  expect(actual).toEqual(outcome);
  const left = async () =>
    (await registry.list('configmaps', 'default', newest)).items.map(({ metadata }) => metadata.name);
  await expect.poll(left).toEqual(['b']);
});
