import { resources } from '@berth/api';
import { expect, test, vi } from 'vitest';
import { admin, configMap, openTestRegistry } from '../../../test/support/registry/registry-fixture.ts';

test('the steps of a deletion are marked, so that a full disk accepts them; other changes are not', async () => {
  await using engine = await openTestRegistry();
  const { typed } = engine.registry;
  const name = { namespace: 'default', name: 'a' };
  const change = (metadata: object) =>
    typed.modify(
      resources.configMaps,
      name,
      'object',
      (a) => ({ ...a, metadata: { ...a.metadata, ...metadata } }),
      admin,
    );
  await engine.registry.create('configmaps', 'default', configMap('a'), admin);
  const txn = vi.spyOn(engine.store, 'txn');
  await change({ finalizers: ['example.com/a', 'example.com/b'] });
  await typed.delete(resources.configMaps, name, {}, admin);
  await change({ labels: { still: 'there' } });
  await change({ finalizers: ['example.com/b'] });
  await change({ finalizers: [] });
  expect(txn.mock.calls.map(([{ isDeletion }]) => isDeletion === true)).toEqual([false, true, false, true, true]);
});
