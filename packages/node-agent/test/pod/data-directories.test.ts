import type { Container, Pod } from '@berth/api';
import { databaseKindOfProgram } from '@berth/api/databases';
import { expect, test } from 'vitest';
import { withReadOnlyPlaces } from '../../src/pod-plan/second-instance.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';

const serverOf = (program: string) => ({
  kind: databaseKindOfProgram(program) ?? expect.unreachable(),
  directory: '/data/pg',
});
const files = ['/usr/bin/postgres', '/usr/bin/mariadbd', '/usr/bin/redis-server'];
const images = { sandbox: {}, db: { files }, tools: { files }, web: {} };
const mount = { name: 'data', mountPath: '/data' };
const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];

function podOf(name: string, container: Partial<Container>, owner = name): Pod {
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: owner, uid: owner, controller: true }];
  const containers = [{ name: 'main', volumeMounts: [mount], ...container }];
  return aPod({ containers, volumes }, { name, uid: name, ownerReferences });
}

const db = podOf('db', { image: 'db' });
const script = { image: 'tools', command: ['/report.sh'] };

/** A node on which the test decides which pods run a server, and which records the mounts of each new container. */
async function boot(node: FakeNode, { hasFiles = false } = {}) {
  const servers = new Map<string, ReturnType<typeof serverOf>[]>();
  const uidOf = (id: string) => node.table.get(id)?.identity.uid ?? '';
  const serversOf = async (id: string) => servers.get(uidOf(id)) ?? [];
  await node.boot({ databases: { serversOf, tracesOf: async () => ({ hasProgram: true, hasFiles }) } });
  const statusOf = ({ metadata }: Pod) =>
    node.status(metadata.name ?? '').containerStatuses?.[0] ?? expect.unreachable();
  return {
    servers,
    statusOf,
    async start(pod: Pod, afterMs = 5_000) {
      node.podManager.assign(pod);
      await node.world.advance(afterMs);
    },
    async find(pod: Pod, server = serverOf('postgres')) {
      const { uid = '' } = pod.metadata;
      servers.set(uid, [server]);
      const found = node.podManager.foundDatabases(uid, node.idOf(pod, 'main'), [server]);
      await node.world.advance(30_000);
      await found;
    },
    readOnly(pod: Pod) {
      return (
        JSON.parse(node.table.get(node.idOf(pod, 'main'))?.labels['berth.dev/read-only-places'] ?? '[]').length > 0
      );
    },
  };
}

const around = { name: 'data', mountPath: '/app' };

test.each([
  ['a script with the program', true, 'postgres', script],
  ['a script without the program', false, 'postgres', { ...script, image: 'web' }],
  ['a script on other files', false, 'postgres', { ...script, volumeMounts: [{ ...mount, subPath: 'dumps' }] }],
  ['a script beside a server that locks its files', false, 'mariadbd', script],
  ['a script beside a server in memory', false, 'redis-server', script],
])('%s gets the data directory read-only: %s', async (_, isReadOnly, program, container) => {
  await using node = new FakeNode({ images });
  const { find, readOnly, start, statusOf } = await boot(node);
  const other = podOf('other', container);
  await start(db);
  await find(db, serverOf(program));
  await start(other);
  expect([readOnly(other), statusOf(other).restartCount, statusOf(other).ready]).toEqual([isReadOnly, 0, true]);
});

test("an application whose directory only lies around the database's stays as it is", async () => {
  await using node = new FakeNode({ images });
  const { find, readOnly, start, statusOf } = await boot(node);
  const inner = podOf('db', { image: 'db', volumeMounts: [{ ...mount, subPath: 'pgdata' }] });
  const app = podOf('app', { ...script, volumeMounts: [around] });
  await start(app);
  await start(inner);
  await find(inner);
  expect([readOnly(app), statusOf(app).restartCount]).toEqual([false, 0]);
});

test('a script that has started first is killed when the server appears, and then can only read', async () => {
  await using node = new FakeNode({ images });
  const { find, readOnly, start, statusOf } = await boot(node);
  const other = podOf('other', script);
  await start(other);
  await start(db);
  await find(db);
  expect(statusOf(other).lastState?.terminated).toMatchObject({
    reason: 'KilledByBerth',
    exitCode: 137,
    message: expect.stringContaining('another container runs PostgreSQL on files that it can write'),
  });
  await find(db);
  expect([readOnly(other), statusOf(other).restartCount, statusOf(db).restartCount]).toEqual([true, 1, 0]);
});

test.each([
  ['has no such program', { ...script, image: 'web' }, []],
  ['runs a server on its own files', script, [{ ...serverOf('postgres'), directory: '/own' }]],
])('a container that %s is not killed', async (_, container, own) => {
  await using node = new FakeNode({ images });
  const { find, servers, start, statusOf } = await boot(node);
  const other = podOf('other', container);
  servers.set('other', own);
  await start(other);
  await start(db);
  await find(db);
  expect(statusOf(other).restartCount).toBe(0);
});

test('a replica that has started beside a slow entry point is killed when the server appears, and waits', async () => {
  await using node = new FakeNode({ images });
  const { find, start, statusOf } = await boot(node);
  const second = podOf('second', { image: 'db' }, 'db');
  await start(db);
  await start(second, 300_000);
  expect(statusOf(second).state).toHaveProperty('running');
  await find(db);
  expect([statusOf(db).restartCount, statusOf(second).state?.waiting?.reason]).toEqual([0, 'DatabaseInUse']);
});

test.each(['db', 'other'])(
  'of two servers on the same files, the later is killed when that of %s is found',
  async (name) => {
    await using node = new FakeNode({ images });
    const { find, servers, start, statusOf } = await boot(node);
    const other = podOf('other', script);
    await start(db);
    await start(other);
    for (const uid of ['db', 'other']) servers.set(uid, [serverOf('postgres')]);
    await find(name === 'db' ? db : other);
    expect([statusOf(db).lastState?.terminated, statusOf(other).lastState?.terminated?.reason]).toEqual([
      undefined,
      'KilledByBerth',
    ]);
  },
);

const usual = { name: 'data', mountPath: '/var/lib/postgresql' };
const known = podOf('db', { image: 'db', command: ['postgres'], volumeMounts: [usual] });
const inUsual = { ...serverOf('postgres'), directory: '/var/lib/postgresql/18/docker' };

test('a script waits while a known server is starting, and then can only read', async () => {
  await using node = new FakeNode({ images });
  const { find, readOnly, start, statusOf } = await boot(node);
  const other = podOf('other', script);
  await start(known);
  await start(other, 600_000);
  expect(statusOf(other).state?.waiting?.reason).toBe('DatabaseInUse');
  await find(known, inUsual);
  expect([readOnly(other), statusOf(other).restartCount, statusOf(other).ready]).toEqual([true, 0, true]);
});

test('a script is killed before a known server starts, but not again once it can only read', async () => {
  await using node = new FakeNode({ images });
  const { find, readOnly, servers, start, statusOf } = await boot(node);
  const other = podOf('other', script);
  await start(other);
  await start(known, 600_000);
  expect(statusOf(other)).toMatchObject({ ready: false, lastState: { terminated: { reason: 'KilledByBerth' } } });
  await find(known, inUsual);
  servers.delete('db');
  await node.engine.signal(node.idOf(known, 'main'), 'SIGKILL');
  await node.world.advance(60_000);
  expect([statusOf(known).restartCount, readOnly(other), statusOf(other).restartCount]).toEqual([1, true, 1]);
});

test('the failing server of a container that can only read is no reason to kill any', async () => {
  await using node = new FakeNode({ images });
  const { find, start, statusOf } = await boot(node);
  const other = podOf('other', script);
  await start(db);
  await find(db);
  await start(other);
  await find(other);
  await find(db);
  expect([statusOf(db).restartCount, statusOf(other).restartCount]).toEqual([0, 0]);
});

test('of two servers on the same files, the announced one stays although it is the later', async () => {
  await using node = new FakeNode({ images });
  const { find, servers, start, statusOf } = await boot(node);
  const other = podOf('other', { image: 'web', volumeMounts: [usual], command: ['/report.sh'] });
  await start(other);
  await start(known);
  servers.set('other', [inUsual]);
  await find(known, inUsual);
  expect([statusOf(known).restartCount, statusOf(other).restartCount]).toEqual([0, 1]);
});

test.each([
  ['in which a server has run', { hasFiles: true }, mount, serverOf('postgres')],
  ['at the usual directory', { hasFiles: false }, usual, inUsual],
])('of two scripts on a volume %s, the second waits for the server of the first', async (_, traces, shared, server) => {
  await using node = new FakeNode({ images });
  const { find, readOnly, start, statusOf } = await boot(node, traces);
  const first = podOf('db', { image: 'db', command: ['/start.sh'], volumeMounts: [shared] });
  const second = podOf('other', { ...script, volumeMounts: [shared] });
  node.podManager.assign(first);
  await start(second, 600_000);
  expect([statusOf(first).ready, statusOf(second).state?.waiting?.reason]).toEqual([true, 'DatabaseInUse']);
  await find(first, server);
  expect([readOnly(second), statusOf(second).restartCount, statusOf(second).ready]).toEqual([true, 0, true]);
});

test('a server that the default command of its image announces does not wait for a script', async () => {
  await using node = new FakeNode({ images });
  const inspect = node.engine.inspectImage.bind(node.engine);
  node.engine.inspectImage = async (reference) => {
    const image = await inspect(reference);
    return image?.names.includes('db')
      ? { ...image, entrypoint: ['docker-entrypoint.sh'], arguments: ['postgres'] }
      : image;
  };
  const { start, statusOf } = await boot(node, { hasFiles: true });
  const [other, own] = [podOf('other', script), podOf('db', { image: 'db', volumeMounts: [usual] })];
  await start(other);
  await start(own, 60_000);
  expect([statusOf(own).ready, statusOf(other).state?.waiting?.reason]).toEqual([true, 'DatabaseInUse']);
});

test('two scripts on other shared files run together, and are rivals until one can only read', async () => {
  await using node = new FakeNode({ images });
  const { find, start } = await boot(node);
  const other = podOf('other', script);
  await start(db);
  await start(other);
  expect(await node.podManager.rivalsOf(node.idOf(db, 'main'))).toEqual([node.idOf(other, 'main')]);
  await find(db);
  expect(await node.podManager.rivalsOf(node.idOf(db, 'main'))).toEqual([]);
});

test('only the data directory of a volume becomes read-only', () => {
  const mountsFor = (subPath: string, place: string) => {
    const pod = podOf('a', { volumeMounts: [{ ...mount, subPath }] });
    return withReadOnlyPlaces({ pod, spec: pod.spec.containers[0] ?? expect.unreachable() }, [
      `/claim/${pod.metadata.namespace}/data${place}`,
    ]);
  };
  expect(mountsFor('', '')).toEqual([{ ...mount, subPath: '', readOnly: true }]);
  expect(mountsFor('pg', '/pg/18/docker')).toEqual([
    { ...mount, subPath: 'pg' },
    { name: 'data', mountPath: '/data/18/docker', subPath: 'pg/18/docker', readOnly: true },
  ]);
  expect(mountsFor('dumps', '/pg')).toEqual([{ ...mount, subPath: 'dumps' }]);
});
