import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Answer, ApiClient } from '../../../../test/support/control-plane/running-server.ts';
import { openTeamCluster, type TeamCluster } from '../../../../test/support/control-plane/team-cluster.ts';

let cluster: TeamCluster;
let ed: ApiClient;

beforeAll(async () => {
  cluster = await openTeamCluster();
  ed = await cluster.user('ed');
});
afterAll(() => cluster[Symbol.asyncDispose]());

const secret = (name: string, value: string) => ({ metadata: { name }, stringData: { k: value } });
const secretValue = ({ body }: Answer): string => atob((body['data'] as { readonly k: string }).k);
const changed = ({ body }: Answer): readonly string[] =>
  (body['items'] as unknown as readonly { type: string; object: { name: string } }[]).map(
    ({ object, type }) => `${object.name} ${type}`,
  );

describe('a namespace that was deleted and created again', () => {
  const secrets = '/api/v1/namespaces/again/secrets';
  let old: number;
  let created: number;

  beforeAll(async () => {
    await cluster.createNamespace('again');
    old = await cluster.create(secrets, secret('db', 'old'));
    await cluster.deleteNamespace('again');
    created = await cluster.createNamespace('again');
    await cluster.grant('again', 'ed', 'edit');
    await cluster.create(secrets, secret('fresh', 'new'));
  });

  test('has no history before its creation for a user with a RoleBinding', async () => {
    expect(await ed.get(`${secrets}/db?at=${old}`)).toMatchObject({
      status: 410,
      body: {
        message: `revision ${old} is before the creation of the namespace "again": its history begins at revision ${created}`,
      },
    });
    expect((await ed.get(`${secrets}?resourceVersion=${old}&resourceVersionMatch=Exact`)).status).toBe(410);
    expect((await ed.get(`${secrets}?watch=true&resourceVersion=1`)).body).toMatchObject({
      type: 'ERROR',
      object: { code: 410 },
    });
    expect((await ed.get(`${secrets}/db?causes=true`)).status).toBe(404);
    const history = await ed.get(`${secrets}?history=true`);
    expect([changed(history), history.body['oldest']]).toMatchObject([['fresh created'], { revision: created }]);
  });

  test('keeps its history for an administrator', async () => {
    expect(secretValue(await cluster.admin.get(`${secrets}/db?at=${old}`))).toBe('old');
    expect(changed(await cluster.admin.get(`${secrets}?history=true`))).toEqual([
      'fresh created',
      'db deleted',
      'db created',
    ]);
  });

  test('can be watched from any revision when nothing is hidden', async () => {
    const { body } = await ed.get(
      `${secrets}?watch=true&resourceVersion=1&timeoutSeconds=1&fieldSelector=metadata.name%3Dfresh`,
    );
    expect(body).toMatchObject({ type: 'ADDED', object: { metadata: { name: 'fresh' } } });
  });
});

test('old Secret values need the permission secrets/history after five minutes', async () => {
  const path = '/api/v1/namespaces/rotated/secrets';
  await cluster.createNamespace('rotated');
  await cluster.grant('rotated', 'ed', 'admin');
  const old = await cluster.create(path, secret('db', 'old'));
  await cluster.patch(`${path}/db`, { stringData: { k: 'new' } });
  expect(secretValue(await ed.get(`${path}/db?at=${old}`))).toBe('old');
  cluster.advance(5 * 60_000 + 1_000);
  expect(await ed.get(`${path}/db?at=${old}`)).toMatchObject({
    status: 403,
    body: { message: expect.stringContaining('needs the permission to get the resource "secrets/history"') },
  });
  expect(changed(await ed.get(`${path}/db?history=true`))).toEqual(['db changed', 'db created']);
  await cluster.grant('rotated', 'ed', [{ apiGroups: [''], resources: ['secrets/history'], verbs: ['get'] }]);
  expect(secretValue(await ed.get(`${path}/db?at=${old}`))).toBe('old');
});

describe('history', () => {
  const configMaps = '/api/v1/namespaces/b/configmaps';

  beforeAll(async () => {
    await cluster.createNamespace('b');
    await cluster.grant('b', 'jo', [
      { apiGroups: [''], resources: ['configmaps'], verbs: ['get', 'list', 'watch'], resourceNames: ['mine'] },
    ]);
    await cluster.grant('b', 'vi', 'view');
    for (const name of ['mine', 'other'])
      await cluster.create(configMaps, { metadata: { name, labels: { app: name } } });
    await cluster.patch(`${configMaps}/other`, { data: { password: 'new-value' } });
    for (const name of ['one', 'two']) await cluster.create('/api/v1/namespaces/b/secrets', secret(name, 'x'));
  });

  test('of a list applies its selectors', async () => {
    const jo = await cluster.user('jo');
    expect(changed(await jo.get(`${configMaps}?fieldSelector=metadata.name%3Dmine&history=true`))).toEqual([
      'mine created',
    ]);
    expect(changed(await cluster.admin.get(`${configMaps}?labelSelector=app%3Dother&history=true`))).toEqual([
      'other changed',
      'other created',
    ]);
  });

  test('of a namespace is open to its users, and hidden changes do not end a page', async () => {
    const vi = await cluster.user('vi');
    const hidden = await vi.get('/berth/v1/history?namespace=b&kinds=secrets&limit=1');
    expect([hidden.status, changed(hidden), hidden.body['before']]).toEqual([200, [], undefined]);
    expect(changed(await vi.get('/berth/v1/history?kinds=secrets,configmaps&by=user&limit=1'))).toEqual([
      'other changed',
    ]);
  });
});

describe('a user who may only create', () => {
  beforeAll(async () => {
    await cluster.createNamespace('c');
    await cluster.grant('c', 'ed', [{ apiGroups: [''], resources: ['secrets'], verbs: ['create'] }]);
  });

  test('does not get the token of a service account token Secret in the response', async () => {
    const metadata = { name: 'token', annotations: { 'kubernetes.io/service-account.name': 'default' } };
    const body = { metadata, type: 'kubernetes.io/service-account-token' };
    const created = await ed.send('/api/v1/namespaces/c/secrets', { method: 'POST', body });
    expect([created.status, Object.keys(created.body['data'] as object)]).toEqual([201, ['ca.crt', 'namespace']]);
    const stored = await cluster.admin.get('/api/v1/namespaces/c/secrets/token');
    expect(stored.body).toMatchObject({ metadata: created.body.metadata, data: { token: expect.any(String) } });
  });
});

test('an apply or an update that creates the object needs the permission to create', async () => {
  await cluster.createNamespace('d');
  await cluster.grant('d', 'ed', [
    { apiGroups: ['*'], resources: ['configmaps', 'leases'], verbs: ['patch', 'update'] },
  ]);
  const body = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'x' } };
  const headers = { 'content-type': 'application/apply-patch+yaml' };
  const apply = () =>
    ed.send('/api/v1/namespaces/d/configmaps/x?fieldManager=test', { method: 'PATCH', body, headers });
  expect((await apply()).body.message).toContain('cannot create resource "configmaps"');
  const lease = { method: 'PUT', body: { metadata: { name: 'x' } } };
  expect((await ed.send('/apis/coordination.k8s.io/v1/namespaces/d/leases/x', lease)).status).toBe(403);
  await cluster.create('/api/v1/namespaces/d/configmaps', body);
  expect((await apply()).status).toBe(200);
});

test('a pod is explained to users who may get it, or who were granted the path', async () => {
  await cluster.createNamespace('e');
  await cluster.create('/api/v1/namespaces/e/pods', {
    metadata: { name: 'web' },
    spec: { containers: [{ name: 'c', image: 'web' }] },
  });
  const explain = async (user: string) => await (await cluster.user(user)).get('/berth/v1/explain/e/web');
  expect((await explain('vi')).body.message).toContain(
    'cannot get resource "pods" in API group "" in the namespace "e"',
  );
  await cluster.grant('e', 'vi', 'view');
  expect((await explain('vi')).status).toBe(200);
  const metadata = { name: 'explainer' };
  const rbac = '/apis/rbac.authorization.k8s.io/v1';
  await cluster.create(`${rbac}/clusterroles`, {
    metadata,
    rules: [{ nonResourceURLs: ['/berth/v1/explain/e/*'], verbs: ['get'] }],
  });
  await cluster.create(`${rbac}/clusterrolebindings`, {
    metadata,
    roleRef: { kind: 'ClusterRole', ...metadata },
    subjects: [{ kind: 'User', name: 'pat' }],
  });
  expect((await explain('pat')).status).toBe(200);
});
