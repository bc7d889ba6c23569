import type { Pod } from '@berth/api';
import { databaseKinds } from '@berth/api/databases';
import { VirtualWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { beginServerRecords, lastingDatabases } from '../src/backup/server-records.ts';
import type { FoundServer } from '../src/copy-data/copy-places.ts';
import type { HostSource } from '../src/volume/capture/host-view.ts';

test('a record has only the tables and rows that have lasted from one listing to the other', () => {
  const tables = (...signs: readonly string[]) =>
    signs.map((each) => each.split(' ')).map(([name = '', id = '', row]) => ({ name, id, row }));
  const before = [
    { name: 'shop', tables: tables('orders 1 a', 'queue 2 a', 'drained 3 a', 'empty 4', 'dropped 5 a', 'again 6 a') },
    { name: 'dropped', tables: [] },
    { name: 'first', tables: [], problem: 'early' },
    { name: 'second', tables: [] },
  ];
  const after = [
    { name: 'shop', tables: tables('orders 1 a', 'queue 2 b', 'drained 3', 'empty 4', 'again 7 a', 'added 8 a') },
    { name: 'first', tables: [] },
    { name: 'second', tables: [], problem: 'late' },
  ];
  expect(lastingDatabases(before, after)).toStrictEqual([
    { name: 'shop', filled: ['orders'], others: ['queue', 'drained', 'empty'] },
    { name: 'first', filled: [], others: [], problem: 'early' },
    { name: 'second', filled: [], others: [], problem: 'late' },
  ]);
});

test('servers that hang delay a backup once, and are recorded where it has their data', async () => {
  const world = new VirtualWorld({ seed: 1, clockReadUs: 0 });
  const server = (directory: string, storage?: FoundServer['storage']): FoundServer => ({
    ...{ directory, storage, service: 'db', command: [], kind: databaseKinds[0] as FoundServer['kind'] },
    start: () => new Promise(() => undefined),
  });
  const found = [
    ...[server('/a', { claim: 'data', path: 'pg' }), server('/b', { claim: 'excluded', path: '' })],
    ...[server('/host/pg'), server('/host/skipped/pg'), server('/tmp')],
  ];
  const containers = [{ name: 'db', image: 'db', volumeMounts: [{ name: 'v', mountPath: '/host' }] }];
  const pod: Pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {},
    spec: { containers, volumes: [{ name: 'v', hostPath: { path: '/srv/shop/db' } }] },
  };
  const source = (path: string): HostSource => ({
    ...{ path, real: `/real${path}`, kind: 'directory', isMountPoint: false },
    ...{ skipped: ['db/skipped'], mountPoints: [], omitted: [] },
  });
  const data = { pods: [pod], claims: ['data'], sources: [source('/srv/shop'), source('/srv/other')] };
  const beginMs = world.clock.wallMs();
  const end = await world.run(beginServerRecords({ serversOf: async () => found, timers: world.timers }, data));
  const unknown = { databases: [], problem: 'it has not listed them within 15 s' };
  expect(await world.run(end())).toMatchObject([
    { claim: 'data', path: 'pg', directory: '/a', ...unknown },
    { hostPath: '/srv/shop', path: 'db/pg', directory: '/host/pg', ...unknown },
  ]);
  expect(world.clock.wallMs() - beginMs).toBe(15_000);
});
