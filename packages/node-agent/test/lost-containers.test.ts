import { expect, test } from 'vitest';
import { silentLog } from '../src/logging/log.ts';
import { ContainerTable } from '../src/pod/container-table.ts';
import { aPod, FakeNode, scope } from './support/fake-node.ts';

test('containers that an engine has no more when it is back are told of, also those that were just removed', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod({ containers: ['kept', 'lost', 'removed'].map((name) => ({ name, image: 'web' })) }));
  const { engine, world } = node;
  await world.advance(1000);
  const [lost, removed] = [node.idOf(pod, 'lost'), node.idOf(pod, 'removed')];
  await node.kill();
  const outage = new AbortController();
  const watch = engine.watch.bind(engine);
  engine.watch = (labels, watcher, signal) =>
    watch(labels, watcher, outage.signal.aborted ? signal : AbortSignal.any([signal, outage.signal]));
  const told: string[] = [];
  await using table = await ContainerTable.open({
    engine,
    world,
    scope,
    log: silentLog,
    onChange: () => undefined,
    onHealth: () => undefined,
    onLost: (containerIds) => told.push(...containerIds),
  });
  await engine.remove(removed);
  table.forget(removed);
  outage.abort();
  await world.advance(10);
  engine.vanish(lost);
  await world.advance(1000);
  expect(told.sort()).toEqual([lost, removed].sort());
});
