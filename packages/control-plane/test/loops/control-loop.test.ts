import type { AnyObject, Controller } from '@berth/controllers';
import { expect, test } from 'vitest';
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

test('reconciles objects that exist at startup and objects that change later', async () => {
  await using cluster = await open({ controllers: [copier] });
  await cluster.create('configmaps', namespace, configMap('early', '1'));
  cluster.start();
  await cluster.settle();
  await cluster.create('configmaps', namespace, configMap('late', '1'));
  await setValue(cluster, 'early', '2');
  await cluster.settle();
  expect([valueIn(cluster, 'copy-of-early'), valueIn(cluster, 'copy-of-late')]).toEqual(['2', '1']);
});

test('a change is not lost while its key is being reconciled', async () => {
  const gate = gated();
  await using cluster = await open({ controllers: [copier], around: gate.around });
  await cluster.create('configmaps', namespace, configMap('a', '1'));
  cluster.start();
  await cluster.settle();
  expect(gate.arrived).toBe(1);
  await setValue(cluster, 'a', '2');
  gate.open();
  await cluster.settle();
  expect(valueIn(cluster, 'copy-of-a')).toBe('2');
});

test('all keys are reconciled when there are more than the concurrency limit', async () => {
  const gate = gated();
  const keys = ({ metadata }: AnyObject): readonly string[] =>
    metadata.name.startsWith('copy-of-') ? [] : [metadata.name];
  const once: Controller = { ...copier, watches: [{ resource: 'configmaps', keys }] };
  await using cluster = await open({ controllers: [once], around: gate.around });
  for (let at = 0; at < 40; at += 1) await cluster.create('configmaps', namespace, configMap(`c${at}`, '1'));
  cluster.start();
  await cluster.settle();
  expect(gate.arrived).toBe(8);
  gate.open();
  await cluster.settle();
  for (let at = 0; at < 40; at += 1) expect(valueIn(cluster, `copy-of-c${at}`)).toBe('1');
});

test('writes that hang, for example on a webhook, do not block other objects', async () => {
  const gate = gated();
  await using cluster = await open({ controllers: [copier], around: gate.around });
  for (let at = 0; at < 20; at += 1) await cluster.create('configmaps', namespace, configMap(`c${at}`, '1'));
  cluster.start();
  await cluster.settle();
  const soon = gate.arrived;
  await cluster.world.advance(3_000);
  const later = gate.arrived;
  // Shutdown waits for the writes to finish.
  gate.open();
  expect([soon, later]).toEqual([8, 20]);
});

test('an object is not created twice while the cache lags', async () => {
  let looks = 0;
  const maker = standing((view) => {
    looks += 1;
    const isMade = view.of('configmaps').list(namespace).length > 0;
    return { writes: isMade ? [] : [creation({ generateName: 'made-' })], requeueAfterMs: 10 };
  });
  await using cluster = await open({ controllers: [maker] });
  cluster.start();
  cluster.store.hold();
  await cluster.settle();
  expect(looks).toBe(1);
  cluster.store.deliver();
  await cluster.settle();
  expect(looks).toBeGreaterThan(1);
  expect(cluster.cache.of('configmaps').list(namespace)).toHaveLength(1);
});

test('an object is not deleted twice while the cache lags', async () => {
  let deletions = 0;
  const sweeper = standing((view) => ({
    writes: view
      .of('configmaps')
      .list(namespace)
      .map(({ metadata: { name, uid } }) => {
        return { kind: 'delete', resource: 'configmaps', key: `${namespace}/${name}`, uid };
      }),
    requeueAfterMs: 10,
  }));
  await using cluster = await open({
    controllers: [sweeper],
    around: (registry) => ({
      ...registry,
      async delete(...given) {
        deletions += 1;
        return await registry.delete(...given);
      },
    }),
  });
  await cluster.create('configmaps', namespace, configMap('a', '1'));
  await cluster.settle();
  cluster.start();
  cluster.store.hold();
  await cluster.settle();
  cluster.store.deliver();
  await cluster.settle();
  expect(cluster.cache.of('configmaps').list(namespace)).toEqual([]);
  expect(deletions).toBe(1);
});

test('the loops start only when the cache contains the writes of earlier leaders', async () => {
  const maker = standing((view) => ({
    writes: view.of('configmaps').list(namespace).length > 0 ? [] : [creation({ generateName: 'made-' })],
  }));
  await using cluster = await open({ controllers: [maker] });
  await cluster.settle();
  cluster.store.hold();
  await cluster.create('configmaps', namespace, configMap('made-by-the-leader-before', '1'));
  cluster.start();
  await cluster.settle();
  cluster.store.deliver();
  await cluster.settle();
  expect(cluster.cache.of('configmaps').list(namespace)).toHaveLength(1);
});

test('stopping waits for the write in progress, then writes nothing and leaves no timer', async () => {
  const gate = gated();
  await using cluster = await open({ controllers: [copier], around: gate.around });
  await cluster.settle();
  const timersBefore = cluster.world.waiting;
  await cluster.create('configmaps', namespace, configMap('a', '1'));
  cluster.start();
  await cluster.settle();
  let isStopped = false;
  const stopping = cluster.stop().then(() => {
    isStopped = true;
  });
  await cluster.world.settle();
  expect(isStopped).toBe(false);
  gate.open();
  await stopping;
  await setValue(cluster, 'a', '2');
  await cluster.settle();
  expect(valueIn(cluster, 'copy-of-a')).toBe('1');
  expect(cluster.world.waiting).toBe(timersBefore);
});

test('a controller that throws is retried and does not affect the others', async () => {
  let failures = 2;
  const faulty = standing(() => {
    if (failures-- > 0) throw new TypeError('a fault of ours');
    return { writes: [] };
  });
  await using cluster = await open({ controllers: [faulty, copier] });
  await cluster.create('configmaps', namespace, configMap('a', '1'));
  cluster.start();
  await cluster.settle();
  expect(failures).toBeLessThan(0);
  expect(valueIn(cluster, 'copy-of-a')).toBe('1');
});

test('a key is requeued when its plan requests it', async () => {
  let looks = 0;
  const patient = standing(() => {
    looks += 1;
    return { writes: [], requeueAfterMs: 10_000 };
  });
  await using cluster = await open({ controllers: [patient] });
  cluster.start();
  await cluster.settle();
  expect(looks).toBe(1);
  await cluster.world.advance(25_000);
  expect(looks).toBe(3);
});

test('an expensive key pauses for ten times its duration, and changes in the meantime share one reconciliation', async () => {
  const looks: number[] = [];
  const clock = { now: (): number => 0, spend: (_ms: number): void => undefined };
  const slow = standing(() => {
    looks.push(clock.now());
    clock.spend(20);
    return { writes: [] };
  });
  await using cluster = await open({ controllers: [slow] });
  await cluster.settle();
  const startMs = cluster.world.clock.monotonicMs();
  clock.now = () => cluster.world.clock.monotonicMs() - startMs;
  clock.spend = (ms) => cluster.world.stall(ms);
  cluster.start();
  await cluster.world.settle();
  for (let at = 0; at < 5; at += 1) {
    await cluster.create('configmaps', namespace, configMap(`c${at}`, '1'));
    await cluster.world.advance(30);
  }
  await cluster.world.advance(1_000);
  expect(looks).toEqual([0, 220]);
});
