import { ApiError, type ConfigMap, resources, type Stored } from '@berth/api';
import { StoreError } from '@berth/store';
import { expect, test } from 'vitest';
import { admin } from './loop-cluster.ts';
import {
  configMap,
  copier,
  creation,
  gated,
  namespace,
  open,
  setValue,
  standing,
  valueIn,
} from './small-controllers.ts';

test('a conflict aborts the plan, and the key is reconciled again', async () => {
  let conflicts = 2;
  await using cluster = await open({
    controllers: [copier],
    around: (registry) => ({
      ...registry,
      replace: async (...given) => {
        if (conflicts-- > 0) throw new ApiError('Conflict', 'the object was modified');
        return await registry.replace(...given);
      },
    }),
  });
  await cluster.create('configmaps', namespace, configMap('a', '1'));
  cluster.start();
  await cluster.settle();
  await setValue(cluster, 'a', '2');
  await cluster.settle();
  expect(valueIn(cluster, 'copy-of-a')).toBe('2');
});

test('a plan based on an old version does not overwrite the change of a user, and is computed again', async () => {
  const gate = gated();
  await using cluster = await open({ controllers: [copier], around: gate.around });
  await cluster.create('configmaps', namespace, configMap('a', '1'));
  await cluster.create('configmaps', namespace, configMap('copy-of-a', '0'));
  cluster.start();
  await cluster.settle();
  await setValue(cluster, 'copy-of-a', 'by a user');
  gate.open();
  await cluster.settle();
  expect(valueIn(cluster, 'copy-of-a')).toBe('1');
});

test('a rejection is reported, and the plan is retried with backoff', async () => {
  const looks: number[] = [];
  const clock = { now: (): number => 0 };
  const rejected = standing(
    () => {
      looks.push(clock.now());
      return { writes: [creation({ name: 'Not A Name' })] };
    },
    (view, _key, _now, { reason, message }) => {
      const name = 'note';
      return view.of('configmaps').get(`${namespace}/${name}`) === undefined
        ? { writes: [{ kind: 'create', resource: 'configmaps', object: configMap(name, `${reason}: ${message}`) }] }
        : { writes: [] };
    },
  );
  await using cluster = await open({ controllers: [{ ...rejected, watches: [] }] });
  clock.now = () => cluster.world.clock.monotonicMs();
  cluster.start();
  await cluster.world.advance(100);
  expect(valueIn(cluster, 'note')).toMatch(/^Invalid: .*metadata\.name/);
  expect(looks).toEqual([0, 5, 15, 35, 75]);
});

test('when the outcome of a write is unknown, the loop catches up with the store before it retries', async () => {
  let failures = 1;
  const maker = standing((view) => ({
    writes: view.of('configmaps').list(namespace).length > 0 ? [] : [creation({ generateName: 'made-' })],
  }));
  await using cluster = await open({
    controllers: [maker],
    around: (registry) => ({
      ...registry,
      async create(...given) {
        const made = await registry.create(...given);
        if (failures-- > 0) throw new ApiError('Timeout', 'no answer in time; the write may still be applied');
        return made;
      },
    }),
  });
  cluster.start();
  cluster.store.hold();
  await cluster.settle();
  cluster.store.deliver();
  await cluster.settle();
  expect(cluster.cache.of('configmaps').list(namespace)).toHaveLength(1);
});

test('a write with an unknown outcome is not repeated when another write of its batch is rejected', async () => {
  let calls = 0;
  const maker = standing((view) => {
    const length = 3 - view.of('configmaps').list(namespace).length;
    return { writes: Array.from({ length }, () => creation({ generateName: 'made-' })) };
  });
  await using cluster = await open({
    controllers: [maker],
    around: (registry) => ({
      ...registry,
      async create(...given) {
        const call = ++calls;
        if (call === 2) throw new ApiError('ServiceUnavailable', 'the store is busy');
        if (call === 3) cluster.store.hold();
        const made = await registry.create(...given);
        if (call === 3) throw new ApiError('Timeout', 'no answer in time; the write may still be applied');
        return made;
      },
    }),
  });
  cluster.start();
  await cluster.world.advance(1_000);
  cluster.store.deliver();
  await cluster.world.advance(1_000);
  expect(cluster.cache.of('configmaps').list(namespace)).toHaveLength(3);
});

test('the loops wait while the store accepts no writes, and resume within a second afterwards', async () => {
  let isAway = true;
  await using cluster = await open({
    controllers: [copier],
    around: (registry) => ({
      ...registry,
      async create(...given) {
        if (isAway) throw new ApiError('ServiceUnavailable', 'no quorum: two of three servers are away');
        return await registry.create(...given);
      },
    }),
  });
  await cluster.create('configmaps', namespace, configMap('a', '1'));
  cluster.start();
  await cluster.world.advance(5_000);
  expect(valueIn(cluster, 'copy-of-a')).toBeUndefined();
  isAway = false;
  await cluster.world.advance(1_000);
  expect(valueIn(cluster, 'copy-of-a')).toBe('1');
});

test('the first fenced write stops every loop', async () => {
  let writes = 0;
  await using cluster = await open({
    controllers: [copier],
    around: (registry) => ({
      ...registry,
      create() {
        writes += 1;
        const cause = new StoreError('fenced', 'decided in term 1, but the current term is 2');
        return Promise.reject(new ApiError('Conflict', `${cause.message}; nothing was applied`, undefined, { cause }));
      },
    }),
  });
  await cluster.create('configmaps', namespace, configMap('a', '1'));
  cluster.start();
  await cluster.world.advance(60_000);
  expect(writes).toBe(1);
  await cluster.create('configmaps', namespace, configMap('b', '1'));
  await cluster.world.advance(60_000);
  expect(writes).toBe(1);
});

test('the loops of a past leadership term write nothing, and those of the next term continue', async () => {
  const gate = gated();
  await using cluster = await open({ controllers: [copier], around: gate.around });
  await cluster.create('configmaps', namespace, configMap('a', '1'));
  cluster.start();
  await cluster.settle();
  cluster.memory.elect({ leaderless: 'an election' });
  cluster.memory.elect('lead');
  gate.open();
  await cluster.settle();
  expect(valueIn(cluster, 'copy-of-a')).toBe('1');
  expect(gate.arrived).toBe(2);
});

test('a creation in a terminating namespace is not retried', async () => {
  let looks = 0;
  const maker = standing(() => {
    looks += 1;
    return { writes: [creation({ name: 'made', namespace: 'going' })] };
  });
  await using cluster = await open({ controllers: [{ ...maker, watches: [] }] });
  await cluster.create('namespaces', undefined, { metadata: { name: 'going' } });
  await cluster.registry.delete({ resource: 'namespaces', name: 'going' }, {}, admin);
  cluster.start();
  await cluster.world.advance(60_000);
  expect(looks).toBe(1);
});

test('of many creations that would be rejected, only the first is attempted', async () => {
  let tries = 0;
  const maker = standing(() => ({ writes: Array.from({ length: 100 }, () => creation({ generateName: 'x-' })) }));
  await using cluster = await open({
    controllers: [{ ...maker, watches: [] }],
    around: (registry) => ({
      ...registry,
      create() {
        tries += 1;
        return Promise.reject(new ApiError('Forbidden', 'exceeded quota'));
      },
    }),
  });
  cluster.start();
  await cluster.world.settle();
  expect(tries).toBe(1);
});

test('the creations of one plan run in batches of 1, 16 and then at most 128', async () => {
  const atOnce: number[] = [];
  let underWay = 0;
  const maker = standing(() => ({ writes: Array.from({ length: 150 }, () => creation({ generateName: 'x-' })) }));
  await using cluster = await open({
    controllers: [{ ...maker, watches: [] }],
    around: (registry, world) => ({
      ...registry,
      async create(...given) {
        underWay += 1;
        await world.timers.sleep(1);
        if (underWay > 0) atOnce.push(underWay);
        underWay = 0;
        return await registry.create(...given);
      },
    }),
  });
  cluster.start();
  await cluster.settle();
  expect(atOnce).toEqual([1, 16, 128, 5]);
});

test('two writes of one plan to one object build on each other, and their events follow the writes', async () => {
  const twice = standing((view) => {
    const object = view.of(resources.configMaps).get(`${namespace}/a`);
    if (object?.data?.['value'] !== '1') return { writes: [] };
    const event = { about: object, type: 'Normal', reason: 'Changed', message: 'changed twice' } as const;
    const change = (value: string): Stored<ConfigMap> => ({ ...object, data: { value } });
    return {
      writes: [
        { kind: 'update', resource: 'configmaps', object: change('2') },
        { kind: 'update', resource: 'configmaps', object: change('3'), event },
      ],
    };
  });
  await using cluster = await open({ controllers: [twice] });
  await cluster.create('configmaps', namespace, configMap('a', '1'));
  cluster.start();
  await cluster.settle();
  expect(valueIn(cluster, 'a')).toBe('3');
  expect(cluster.cache.of('events').list(namespace)).toMatchObject([{ reason: 'Changed', message: 'changed twice' }]);
});
