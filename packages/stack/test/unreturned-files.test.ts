import { expect, test } from 'vitest';
import { unreturnedFiles } from '../src/planning/node-files.ts';

type Files = Readonly<Record<string, string>>;

function release(name: string, files: Files, more: object) {
  const delivery = { id: name, path: 'conf', files, untracked: [], replaces: {}, image: name, ...more };
  const secret = { kind: 'Secret', metadata: { name }, data: { 'files.json': btoa(JSON.stringify(delivery)) } };
  const metadata = { annotations: { 'engine.berth.dev/web': JSON.stringify({ files: { '/c': { list: 'list' } } }) } };
  const spec = {
    containers: [{ name: 'web', volumeMounts: [{ name: 'conf', mountPath: '/c' }] }],
    volumes: [
      { name: 'conf', hostPath: { path: '/srv/shop/conf' } },
      { name: 'list', secret: { secretName: name } },
    ],
  };
  return {
    secret,
    workload: { kind: 'Deployment', metadata: { name: 'web' }, spec: { template: { metadata, spec } } },
  };
}

/** The findings of a rollback from the second release to the first, if the node has these files. */
async function findings(files: Files | undefined, more = {}, { hasJob = false, isServing = false } = {}) {
  const first = release('first', { a: '1', same: '1', removed: '1' }, more);
  const second = release('second', { a: '2', same: '1', added: '2', note: '2' }, { untracked: ['note'], ...more });
  const pods = isServing ? [{ spec: {} }] : [];
  const found = await unreturnedFiles(
    { namespace: 'shop', client: { json: async () => ({ files }) } } as never,
    {
      services: [{ name: 'web', workload: first.workload }],
      live: new Map<string, object>([
        ...(hasJob ? [['migrate', { workload: { ...second.workload, kind: 'Job' } }] as const] : []),
        [
          'web',
          { workload: second.workload, allPods: pods, serving: { template: first.workload.spec.template, pods } },
        ],
      ]),
      contents: [first.secret, second.secret],
      nodes: [{ name: 'n1', ready: true }],
    } as never,
  );
  return Object.fromEntries(found.map(({ message, path }) => [path, message]));
}

test('a rollback has no finding for files that it returns, or that it does not change', async () => {
  expect(await findings({ a: '2x', added: '2', same: 'own', note: 'own' })).toEqual({});
  expect(await findings({ a: '1', removed: '1' })).toEqual({});
});

test('a rollback names each file that the service has changed since its deploy', async () => {
  const why = expect.stringContaining('it has changed on its node since it was deployed');
  expect(await findings({ a: 'own', added: 'own', removed: 'own' })).toEqual({
    'conf/a': why,
    'conf/added': why,
    'conf/removed': why,
  });
});

test('a rollback names the files of a mounted checkout, unless that has the earlier version already', async () => {
  expect(await findings({ a: '2', removed: '1' }, { image: undefined })).toEqual({
    'conf/a': expect.stringContaining('web mounts it from a checkout'),
  });
});

test('a rollback names the files that no node can compare', async () => {
  expect((await findings(undefined))['conf/a']).toContain('it cannot be compared: no ready node has them');
});

test('a rollback names the files that another service has left with a replica that keeps running', async () => {
  expect(await findings({ a: '2', removed: '1' }, {}, { isServing: true })).toEqual({
    'conf/a': expect.stringContaining('another service has written it'),
  });
});

test('a rollback returns the files that a migration has written to the same mount', async () => {
  expect(await findings({ a: '2', removed: '1' }, {}, { isServing: true, hasJob: true })).toEqual({});
});
