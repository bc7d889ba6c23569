import { afterAll, beforeAll, expect, test } from 'vitest';
import { openTeamCluster, type TeamCluster } from '../../../../test/support/control-plane/team-cluster.ts';
import { joinScriptedNode } from '../server/server-with-node.ts';

let cluster: TeamCluster;
const open = new AsyncDisposableStack();
const imagesOf = (namespace: string): string => `/apis/images.berth.dev/v1/namespaces/${namespace}/nodeimages`;

beforeAll(async () => {
  cluster = open.use(await openTeamCluster());
  open.use(await joinScriptedNode(cluster, 'n1'));
  for (const name of ['team', 'others']) await cluster.createNamespace(name);
  await cluster.grant('team', 'editor', 'edit');
  await cluster.grant('team', 'viewer', 'view');
});
afterAll(() => open.disposeAsync());

test('the role edit learns which nodes there are, but cannot read them or reach their agents directly', async () => {
  const editor = await cluster.user('editor');
  await editor.until(imagesOf('team'), ({ status }) => status === 200);
  expect((await editor.send(imagesOf('team'), {})).body).toEqual({
    items: [
      {
        name: 'n1',
        address: expect.any(String),
        ready: expect.any(Boolean),
        schedulable: true,
        version: expect.stringMatching(/^\d/),
      },
    ],
  });
  for (const path of ['/api/v1/nodes', '/api/v1/nodes/n1/proxy/images'])
    expect((await editor.send(path, {})).status).toBe(403);
});

test.each([
  ['editor', 'team', 404],
  ['editor', 'others', 403],
  ['viewer', 'team', 403],
])('%s gets for the images of %s on a node that does not exist: %i', async (user, namespace, status) => {
  const client = await cluster.user(user);
  expect((await client.send(`${imagesOf(namespace)}/none`, {})).status).toBe(status);
  for (const action of ['load', 'inspect', 'files'])
    expect((await client.send(`${imagesOf(namespace)}/none/${action}`, { method: 'POST', body: {} })).status).toBe(
      status,
    );
});

test('no role in a namespace allows writing the record of an image', async () => {
  await cluster.grant('team', 'owner', 'cluster-admin');
  const owner = await cluster.user('owner');
  const path = '/apis/berth.dev/v1/namespaces/team/loadedimages';
  await owner.until(path, ({ status }) => status === 200);
  const spec = { image: 'berth.local/others/web:1', architecture: 'amd64', contentId: 'a', namespaceUid: 'u' };
  expect(await owner.send(path, { method: 'POST', body: { metadata: { name: 'web' }, spec } })).toMatchObject({
    status: 403,
    body: { message: expect.stringContaining('the servers write these records') },
  });
});

test('a team gets no digests of a host path that its pods may not mount', async () => {
  const labels = { 'pod-security.kubernetes.io/enforce': 'baseline' };
  await cluster.patch('/api/v1/namespaces/team', { metadata: { labels } });
  const editor = await cluster.user('editor');
  const body = { hostPath: '/srv/others', names: ['a'] };
  expect(await editor.send(`${imagesOf('team')}/n1/files`, { method: 'POST', body })).toMatchObject({
    status: 400,
    body: { message: expect.stringContaining('the pods of namespace team may not mount /srv/others') },
  });
});
