import { type MemoryStore, memoryStore, type RangeRequest, type Store } from '@berth/store';
import { realWorld } from '@berth/world';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { PlainObjects } from '../../../test/support/registry/plain-objects.ts';
import { admin, at, configMap, newest, rejectionOf } from '../../../test/support/registry/registry-fixture.ts';
import { createRegistry, type ObjectCache, openObjectCache } from '../src/index.ts';

/** The store of a lagging server: local reads return a frozen state, linearizable reads the current one. */
function laggingServer(store: MemoryStore): Store {
  const { revision } = store.status();
  return new Proxy(store, {
    get(target, property) {
      if (property === 'range')
        return (request: RangeRequest) =>
          target.range(request.consistency.kind === 'local' ? { ...request, revision } : request);
      const value = Reflect.get(target, property) as unknown;
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}

let store: MemoryStore;
let cache: ObjectCache;
let ahead: PlainObjects;
const ref = { resource: 'configmaps', namespace: 'default', name: 'a' };

beforeEach(async () => {
  store = memoryStore(realWorld);
  cache = openObjectCache({ store, world: realWorld });
  ahead = new PlainObjects(createRegistry({ store, world: realWorld }));
  await ahead.create('namespaces', undefined, { metadata: { name: 'default' } }, admin);
});
afterEach(async () => {
  await cache[Symbol.asyncDispose]();
  await store[Symbol.asyncDispose]();
});

describe('a server that has fallen behind', () => {
  test('does not reject a write that is valid in the latest state', async () => {
    const behind = new PlainObjects(createRegistry({ store: laggingServer(store), world: realWorld }));
    const made = await ahead.create('configmaps', 'default', configMap('a', { k: '1' }), admin);
    const changed = await behind.update(ref, { ...made, data: { k: '2' } }, admin);
    expect(changed['data']).toEqual({ k: '2' });
    await ahead.create('namespaces', undefined, { metadata: { name: 'late' } }, admin);
    expect((await behind.create('configmaps', 'late', configMap('b'), admin)).metadata.namespace).toBe('late');
  });

  test('does not overwrite a newer object with its stale state', async () => {
    const made = await ahead.create('configmaps', 'default', configMap('a', { k: '1' }), admin);
    const behind = new PlainObjects(createRegistry({ store: laggingServer(store), world: realWorld }));
    await ahead.update(ref, configMap('a', { k: '2' }), admin);
    const add = (now: object) => ({ ...now, data: { ...(now as { data: object }).data, mine: 'x' } });
    await behind.modify(ref, 'object', add, admin);
    expect(at(await ahead.get(ref, newest), 'data')).toEqual({ k: '2', mine: 'x' });
    expect(await rejectionOf(behind.update(ref, { ...made, data: {} }, admin))).toMatchObject({ code: 409 });
  });

  test('performs a write that is a no-op only in its stale state', async () => {
    await ahead.create('configmaps', 'default', configMap('a', { k: '1' }), admin);
    const behind = new PlainObjects(createRegistry({ store: laggingServer(store), world: realWorld }));
    await ahead.update(ref, configMap('a', { k: '2' }), admin);
    await behind.update(ref, configMap('a', { k: '1' }), admin);
    expect(at(await ahead.get(ref, newest), 'data')).toEqual({ k: '1' });
  });

  test('does not create objects in a terminating namespace, or allocate what is already allocated', async () => {
    await ahead.create('namespaces', undefined, { metadata: { name: 'shop' } }, admin);
    const behind = new PlainObjects(createRegistry({ store: laggingServer(store), world: realWorld }));
    await ahead.delete({ resource: 'namespaces', name: 'shop' }, {}, admin);
    expect(await rejectionOf(behind.create('configmaps', 'shop', configMap('a'), admin))).toMatchObject({ code: 403 });
    const node = (name: string) => ({ metadata: { name } });
    const first = await ahead.create('nodes', undefined, node('n1'), admin);
    const second = await behind.create('nodes', undefined, node('n2'), admin);
    expect([at(first, 'spec', 'podCIDR'), at(second, 'spec', 'podCIDR')]).toEqual(['10.244.0.0/24', '10.244.1.0/24']);
  });

  test('deletes an object that is missing from its local state', async () => {
    const behind = new PlainObjects(createRegistry({ store: laggingServer(store), world: realWorld }));
    await ahead.create('configmaps', 'default', configMap('a'), admin);
    expect((await behind.get(ref, newest)).metadata.name).toBe('a');
    expect(await behind.delete(ref, {}, admin)).toBeUndefined();
    expect(await rejectionOf(behind.delete(ref, {}, admin))).toMatchObject({ code: 404 });
  });
});
