import { databaseKindOfImage, runningDatabases } from '@berth/api/databases';
import { stackLabel } from '@berth/api/stack';
import { expect, test } from 'vitest';
import type { DatabaseServer } from '../../src/probe/database-servers.ts';
import { DatabaseWatch } from '../../src/probe/database-watch.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';

const kind = databaseKindOfImage('postgres:18') ?? expect.unreachable();

test.each([
  ["a stack's pod", { [stackLabel]: 'shop' }, [{ container: 'web', kind, directory: '/data' }]],
  ['another pod', {}, []],
])('the status of %s after a server has started late, and after it has ended', async (_, labels, expected) => {
  await using node = new FakeNode();
  let servers: readonly DatabaseServer[] = [];
  using watch = new DatabaseWatch({
    find: async () => servers,
    onFound: (uid, containerId, databases) => node.podManager.probed(uid, containerId, { databases }),
    world: node.world,
  });
  node.onPass = (situation) => watch.follow(situation);
  const pod = await node.run(aPod({}, { labels }));
  const reported = () => runningDatabases({ status: node.status('web-1') });
  await node.world.advance(100_000);
  expect(reported()).toEqual([]);
  servers = [{ kind, directory: '/data' }];
  await node.world.advance(12_000);
  expect(reported()).toEqual(expected);
  servers = [];
  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(100_000);
  expect(reported()).toEqual(expected);
});

test('a container with a rival is inspected every second, however old it is', async () => {
  await using node = new FakeNode();
  let servers: readonly DatabaseServer[] = [];
  using watch = new DatabaseWatch({
    find: async () => servers,
    onFound: (uid, containerId, databases) => node.podManager.probed(uid, containerId, { databases }),
    rivalsOf: async () => ['another container'],
    world: node.world,
  });
  node.onPass = (situation) => watch.follow(situation);
  await node.run(aPod({}, { labels: { [stackLabel]: 'shop' } }));
  await node.world.advance(600_000);
  servers = [{ kind, directory: '/data' }];
  await node.world.advance(1_500);
  expect(runningDatabases({ status: node.status('web-1') })).toHaveLength(1);
});
