import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import type { ContainerRecord } from '../../src/engine/container-record.ts';
import { EngineError } from '../../src/engine/engine-error.ts';
import { FakeEngine } from '../../src/engine/fake-engine.ts';
import { silentLog } from '../../src/logging/log.ts';
import { ContainerTable } from '../../src/pod-model/container-table.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';

/** An engine that delays its next listing until the test releases it, and returns the state at the time of the call. */
class SlowListing extends FakeEngine {
  held: PromiseWithResolvers<void> | undefined;
  /** As with another storage driver. */
  isForgetful = false;

  override async list(labels: Readonly<Record<string, string>>): Promise<readonly ContainerRecord[]> {
    const answer = await super.list(labels);
    await this.held?.promise;
    return this.isForgetful ? [] : answer;
  }
}

const scope = { clusterId: 'c', nodeName: 'n' };
const labels = {
  'berth.dev/cluster': 'c',
  'berth.dev/node': 'n',
  'berth.dev/uid': 'u',
  'berth.dev/attempt': '0',
  'berth.dev/role': 'container',
  'berth.dev/container': 'web',
};

async function openTable() {
  const world = new FakeWorld();
  const engine = new SlowListing({ world, images: { web: {} } });
  const changed: string[] = [];
  const table = await ContainerTable.open({
    engine,
    world,
    scope,
    log: silentLog,
  });
  const health = [table.isHealthy];
  table.subscribe({
    onChange: (uid) => changed.push(uid),
    onHealth: (healthy) => health.push(healthy),
  });
  const spec = (await import('../support/fake-node.ts')).bareSpec('web', 'web', labels);
  const id = await engine.create(spec);
  await engine.start(id);
  await world.advance(0);
  return { world, engine, table, id, health, changed };
}

test('events apply changes, and a relist finds changes without an event', async () => {
  const { table, id, engine, world } = await openTable();
  await using _table = table;
  expect(table.ofPod('u').map(({ state }) => state.kind)).toEqual(['running']);
  engine.end(id, 1);
  await world.advance(0);
  expect(table.get(id)?.state).toMatchObject({ kind: 'exited', exitCode: 1 });
});

test('a stale response is dropped', async () => {
  const { table, id, engine, world } = await openTable();
  await using _table = table;
  engine.held = Promise.withResolvers();
  // The periodic relist starts while the container runs, and returns after it has exited.
  await world.advance(60_000);
  engine.end(id, 1);
  await world.advance(0);
  engine.held.resolve();
  await world.advance(0);
  expect(table.get(id)?.state.kind).toBe('exited');
});

test('a container that the agent removed does not reappear through a late listing', async () => {
  const { table, id, engine, world } = await openTable();
  await using _table = table;
  engine.held = Promise.withResolvers();
  await world.advance(60_000);
  await engine.remove(id);
  table.forget(id);
  engine.held.resolve();
  await world.advance(0);
  expect(table.ofPod('u')).toEqual([]);
});

test('an externally removed container does not reappear through a late listing', async () => {
  const { table, id, engine, world } = await openTable();
  await using _table = table;
  engine.held = Promise.withResolvers();
  await world.advance(60_000);
  engine.vanish(id);
  await world.advance(0);
  engine.held.resolve();
  await world.advance(0);
  expect(table.existing()).toEqual([]);
});

test('a container that exited with 0 has succeeded, even if it is removed before it is inspected', async () => {
  await using node = new FakeNode();
  const id = node.idOf(await node.run(aPod({ restartPolicy: 'Never' })), 'web');
  node.engine.end(id, 0);
  node.engine.vanish(id);
  await node.world.advance(0);
  expect(node.status('web-1').phase).toBe('Succeeded');
});

test('a container that reappears in the engine is reported', async () => {
  const { table, id, engine, world, changed } = await openTable();
  await using _table = table;
  engine.end(id, 0);
  engine.isForgetful = true;
  await world.advance(60_000);
  expect(table.existing()).toEqual([]);
  changed.length = 0;
  engine.isForgetful = false;
  await world.advance(60_000);
  expect(table.existing()).toMatchObject([{ id }]);
  expect(changed).toEqual(['u']);
});

test('an externally removed container is remembered until a newer attempt replaces it', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod({ restartPolicy: 'Never' }));
  node.engine.vanish(node.idOf(pod, 'web'));
  await node.world.advance(60_000);
  expect(node.status('web-1').phase).toBe('Failed');
  expect(node.engine.calls.filter((call) => call.startsWith('create web'))).toHaveLength(1);
});

test('an unresponsive engine is reported even while its events still arrive, and so is its recovery', async () => {
  const { table, engine, world, health } = await openTable();
  await using _table = table;
  engine.failNext('list', new EngineError('unreachable', 'no word for a minute'));
  await world.advance(60_000);
  expect(health).toEqual([true, false]);
  await world.advance(60_000);
  expect(health).toEqual([true, false, true]);
});
