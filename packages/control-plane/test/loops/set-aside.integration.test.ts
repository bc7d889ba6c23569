import { cpSync } from 'node:fs';
import { resources } from '@berth/api';
import type { Controller, Now } from '@berth/controllers';
import { temporaryDirectory } from '@berth/testing';
import { realThread, type ThreadControl, type World, withFailureRegistry } from '@berth/world';
import { expect, onTestFinished, test } from 'vitest';
import { CrashRecord } from '../../src/loops/crash-record.ts';
import { admin } from './loop-cluster.ts';
import { configMap, copier, namespace, open, setValue, standing, valueIn } from './small-controllers.ts';

/** Runs the copier, which calls `harm` for a ConfigMap with the value `bad`. */
async function openWith(harm: () => void, server: { thread?: ThreadControl; crashes?: CrashRecord }, isShared = false) {
  const controller: Controller = {
    name: 'copier',
    watches: [
      { resource: 'configmaps', keys: ({ metadata }) => [`${namespace}/${metadata.name.replace('copy-of-', '')}`] },
    ],
    reconcile(view, key, now) {
      if (view.of(resources.configMaps).get(key)?.data?.['value'] === 'bad') harm();
      return copier.reconcile(view, key.replace(`${namespace}/`, ''), now);
    },
  };
  let world: World | undefined;
  const cluster = await open({
    controllers: [isShared ? standing((view) => controller.reconcile(view, `${namespace}/b`, {} as Now)) : controller],
    process({ clock, random, timers }) {
      world = withFailureRegistry({ clock: { ...clock, ...server }, random, timers });
      return { ...server, world };
    },
  });
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  for (const [name, value] of Object.entries({ a: '1', b: 'bad', c: '3' }))
    await cluster.create('configmaps', namespace, configMap(name, value));
  return {
    cluster,
    problem: () => world?.failures?.summary('warning'),
    async copiesAfter(seconds: number) {
      for (let second = 0; second < seconds; second++) {
        await cluster.world.advance(1000);
        await cluster.settle();
      }
      return ['a', 'b', 'c'].map((name) => valueIn(cluster, `copy-of-${name}`));
    },
  };
}

/** A thread that really terminates `spin`, but after less time, and charges it a `share` of the whole timeout. */
function fastThread(share: number) {
  const state = { cpuMs: 0, timeoutMs: 0, spins: 0 };
  const thread: ThreadControl = {
    cpuMs: () => state.cpuMs,
    runFor(timeoutMs, work) {
      state.timeoutMs = timeoutMs;
      return realThread.runFor(250, work);
    },
  };
  const spin = (): never => {
    state.spins += 1;
    state.cpuMs += state.timeoutMs * share;
    for (const endMs = realThread.cpuMs() + 5000; realThread.cpuMs() < endMs;);
    throw new Error('the reconciliation was not terminated');
  };
  return { spin, state, thread };
}

test('an endless reconciliation is set aside and reported, others continue, and a change releases it', async () => {
  const { spin, state, thread } = fastThread(1);
  const { cluster, copiesAfter, problem } = await openWith(spin, { thread });
  cluster.start();
  expect([await copiesAfter(40), state.spins]).toEqual([['1', undefined, '3'], 2]);
  expect(problem()).toContain(
    '(copier default/b): it is set aside, because its reconciliation takes too much CPU time',
  );
  expect(cluster.cache.of(resources.events).list()).toMatchObject([
    { reason: 'ReconciliationSetAside', involvedObject: { name: 'b' } },
  ]);
  await copiesAfter(90);
  expect(state.spins).toBe(3);
  await setValue(cluster, 'b', '2');
  expect([await copiesAfter(5), problem()]).toEqual([['1', '2', '3'], undefined]);
});

test('a key that stands for many objects is released by a change of one of them', async () => {
  const { spin, thread } = fastThread(1);
  const { cluster, copiesAfter, problem } = await openWith(spin, { thread }, true);
  cluster.start();
  await copiesAfter(25);
  expect(problem()).toContain('(standing *): it is set aside');
  await setValue(cluster, 'b', '2');
  expect([(await copiesAfter(5))[1], problem()]).toEqual(['2', undefined]);
});

test('a reconciliation that only lacked CPU time gets a longer timeout', async () => {
  const { spin, state, thread } = fastThread(0.05);
  const { cluster, copiesAfter } = await openWith(() => state.timeoutMs < 8000 && spin(), { thread });
  cluster.start();
  expect(await copiesAfter(15)).toEqual(['1', 'bad', '3']);
});

test('a reconciliation during which the server died twice is set aside until its object is deleted', async () => {
  await using directory = await temporaryDirectory('crashes');
  await using atDeath = await temporaryDirectory('crashes');
  const server: { crashes?: CrashRecord } = {};
  let attempts = 0;
  const die = (): void => {
    attempts += 1;
    if (attempts === 1) cpSync(directory.path, atDeath.path, { recursive: true });
    throw new Error('killed');
  };
  const { cluster, copiesAfter, problem } = await openWith(die, server);
  using records = new DisposableStack();
  for (const isTried of [true, true, false]) {
    await cluster.stop();
    cpSync(atDeath.path, directory.path, { recursive: true });
    server.crashes = records.use(new CrashRecord(directory.path));
    cluster.start();
    attempts = 0;
    await cluster.settle();
    expect(attempts > 0).toBe(isTried);
  }
  expect([await copiesAfter(200), attempts]).toEqual([['1', undefined, '3'], 0]);
  expect(problem()).toContain('the server died repeatedly');
  await cluster.registry.typed.delete(resources.configMaps, { namespace, name: 'b' }, {}, admin);
  await copiesAfter(5);
  expect([problem(), records.use(new CrashRecord(directory.path)).of('copier default/b')]).toEqual([
    undefined,
    undefined,
  ]);
});
