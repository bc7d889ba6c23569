import type { Container, Pod } from '@berth/api';
import { databaseKinds } from '@berth/api/databases';
import { expect, test } from 'vitest';
import type { DatabaseView } from '../../src/pod-model/pod-ports.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';

const server = { kind: databaseKinds[0] ?? expect.unreachable(), directory: '/data/pg' };
const noTraces = { hasProgram: false, hasFiles: false };

function replica(name: string, { owner = 'db', ...container }: Partial<Container> & { owner?: string } = {}): Pod {
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: owner, uid: owner, controller: true }];
  const containers = [
    { name: 'web', image: 'web', volumeMounts: [{ name: 'data', mountPath: '/data' }], ...container },
  ];
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
  return aPod({ containers, volumes }, { name, uid: name, ownerReferences });
}

/** Starts the pods at one instant. */
async function started(node: FakeNode, view: Partial<DatabaseView>, ...pods: readonly Pod[]) {
  await node.boot({ databases: { serversOf: async () => [], tracesOf: async () => noTraces, ...view } });
  for (const pod of pods) node.podManager.assign(pod);
  return async (afterMs: number) => {
    await node.world.advance(afterMs);
    return pods.map(({ metadata }) => {
      const { running, waiting } = node.status(metadata.name ?? '').containerStatuses?.[0]?.state ?? {};
      return running ? 'running' : waiting?.reason;
    });
  };
}

test.each<[string, Parameters<typeof replica>[1], string]>([
  ['another revision', { args: ['-c', 'fsync=on'] }, 'DatabaseInUse'],
  ['another workload with the same command', { owner: 'other' }, 'DatabaseInUse'],
  ['a dump container', { owner: 'dump', command: ['pg_dump'] }, 'running'],
  ['a reader', { volumeMounts: [{ name: 'data', mountPath: '/data', readOnly: true }] }, 'running'],
  ['a replica in another directory', { volumeMounts: [{ name: 'data', mountPath: '/data', subPath: 'b' }] }, 'running'],
])('beside a database, %s (%j) is %s', async (_, second, state) => {
  await using node = new FakeNode();
  const states = await started(node, { serversOf: async () => [server] }, replica('a'), replica('b', second));
  expect(await states(600_000)).toEqual(['running', state]);
});

const tuned = { image: 'postgres:17', args: ['postgres', '-c', 'work_mem=64MB'] };
const images = Object.fromEntries(
  ['sandbox', 'web', 'postgres:17', 'postgres:18', 'redis', 'own:1', 'own:2'].map((name) => [name, {}]),
);

test.each<[Partial<Container>, Partial<Container>, string]>([
  [{ image: 'postgres:17' }, tuned, 'DatabaseInUse'],
  [{ image: 'postgres:17' }, { image: 'postgres:18' }, 'DatabaseInUse'],
  [{ image: 'own:1' }, { image: 'own:2' }, 'DatabaseInUse'],
  [{ image: 'own:1', command: ['/start.sh'] }, tuned, 'DatabaseInUse'],
  [{ image: 'own:1', command: ['/start.sh'] }, { image: 'redis' }, 'running'],
  [tuned, { image: 'postgres:17', args: ['psql', '-U', 'postgres'] }, 'running'],
  [tuned, { image: 'web' }, 'running'],
  [tuned, { image: 'redis' }, 'running'],
])('beside the server of %j, another service with %j is %s', async (first, second, state) => {
  await using node = new FakeNode({ images });
  const states = await started(node, { serversOf: async () => [server] }, replica('a', first));
  await states(5_000);
  node.podManager.assign(replica('b', { owner: 'reports', ...second }));
  await states(10_000);
  const { running, waiting } = node.status('b').containerStatuses?.[0]?.state ?? {};
  expect(running ? 'running' : waiting?.reason).toBe(state);
});

test('of two services that start at once with different commands, one waits before any server runs', async () => {
  await using node = new FakeNode({ images });
  const pods = [replica('a', { image: 'postgres:17' }), replica('b', { owner: 'reports', ...tuned })];
  const states = await started(node, { tracesOf: async () => ({ hasProgram: true, hasFiles: true }) }, ...pods);
  expect(await states(10_000)).toEqual(['running', 'DatabaseInUse']);
});

test('two servers with files of their own share a volume that has a base backup', async () => {
  await using node = new FakeNode({ images });
  const view = {
    serversOf: async () => [{ ...server, directory: '/var/lib/postgresql' }],
    tracesOf: async () => ({ hasProgram: true, hasFiles: true }),
  };
  const pods = [replica('a', { image: 'postgres:17' }), replica('b', { owner: 'standby', ...tuned })];
  expect(await (await started(node, view, ...pods))(10_000)).toEqual(['running', 'running']);
});

test('the second instance waits while the first terminates, and then starts', async () => {
  await using node = new FakeNode({ images: { sandbox: {}, web: { ignoresSignals: true } } });
  const states = await started(node, { serversOf: async () => [server] }, replica('a'), replica('b'));
  await states(5_000);
  node.podManager.unassign('a');
  expect((await states(1_500))[1]).toBe('DatabaseInUse');
  expect((await states(60_000))[1]).toBe('running');
});

test.each([
  [noTraces, 'running', 'running'],
  [{ hasProgram: true, hasFiles: false }, 'DatabaseInUse', 'running'],
  [{ hasProgram: true, hasFiles: true }, 'DatabaseInUse', 'DatabaseInUse'],
])('beside a replica without a server yet, with %j, the second is %s and later %s', async (traces, first, later) => {
  await using node = new FakeNode();
  const states = await started(node, { tracesOf: async () => traces }, replica('a'), replica('b'));
  expect([await states(100_000), await states(600_000)]).toEqual([
    ['running', first],
    ['running', later],
  ]);
});

test('two dump containers run beside the server whose files they mount', async () => {
  await using node = new FakeNode();
  const db = replica('db');
  const dumps = ['a', 'b'].map((name) => replica(name, { owner: 'dump', command: ['pg_dump'] }));
  const view = {
    serversOf: async (id: string) => (id === node.idOf(db, 'web') ? [server] : []),
    tracesOf: async () => ({ hasProgram: true, hasFiles: true }),
  };
  expect(await (await started(node, view, db, ...dumps))(10_000)).toEqual(['running', 'running', 'running']);
});
