import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ApiClient } from '../../../../test/support/control-plane/running-server.ts';
import { openTeamCluster, type TeamCluster } from '../../../../test/support/control-plane/team-cluster.ts';

let cluster: TeamCluster;
let vi: ApiClient;
let ownerUid: string;
let beforeDeletion: number;

const maps = (namespace: string): string => `/api/v1/namespaces/${namespace}/configmaps`;

async function found(client: ApiClient, query: string): Promise<readonly string[]> {
  const { body, status } = await client.get(`/berth/v1/search?${query}`);
  expect(status).toBe(200);
  const items = body['items'] as unknown as readonly { kind: string; namespace?: string; name: string }[];
  return items.map(({ kind, name, namespace = '-' }) => `${kind} ${namespace}/${name}`);
}

beforeAll(async () => {
  cluster = await openTeamCluster();
  vi = await cluster.user('vi');
  for (const name of ['bank', 'shop']) await cluster.createNamespace(name);
  await cluster.grant('shop', 'vi', 'view');
  for (const name of ['cobweb', 'old-web', 'web']) await cluster.create(maps('shop'), { metadata: { name } });
  ownerUid = String((await cluster.admin.get(`${maps('shop')}/web`)).body.metadata.uid);
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'web', uid: ownerUid }];
  await cluster.create(maps('shop'), { metadata: { name: 'web-1', ownerReferences } });
  await cluster.create(maps('bank'), { metadata: { name: 'web' } });
  const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': '{"stringData":{"k":"swordfish"}}' };
  await cluster.create('/api/v1/namespaces/shop/secrets', {
    metadata: { name: 'web-key', ownerReferences, annotations },
    stringData: { k: 'swordfish' },
  });
  beforeDeletion = await cluster.create(maps('shop'), { metadata: { name: 'gone', ownerReferences } });
  await cluster.admin.send(`${maps('shop')}/gone`, { method: 'DELETE' });
  await cluster.create(maps('shop'), { metadata: { name: 'last-created' } });
  await vi.until('/berth/v1/search?q=last-created', ({ body }) => body['total'] === 1);
});
afterAll(() => cluster[Symbol.asyncDispose]());

test('ranks whole names before prefixes, parts and other matches, and prefers the given namespace', async () => {
  expect(await found(cluster.admin, 'q=WEB+cm&namespace=shop')).toEqual([
    'ConfigMap shop/web',
    'ConfigMap bank/web',
    'ConfigMap shop/web-1',
    'ConfigMap shop/old-web',
    'ConfigMap shop/cobweb',
  ]);
  expect(await found(cluster.admin, 'q=bank/web')).toEqual(['ConfigMap bank/web']);
  expect(await found(cluster.admin, 'q=secret/web')).toEqual(['Secret shop/web-key']);
});

test.each(['', '&at=PAST'])('finds and counts only what the user may list (%s)', async (at) => {
  const query = `q=web${at.replace('PAST', String(beforeDeletion))}`;
  expect(await found(vi, query)).toEqual(['web', 'web-1', 'old-web', 'cobweb'].map((name) => `ConfigMap shop/${name}`));
  expect((await vi.get(`/berth/v1/search?${query}&limit=1`)).body['total']).toBe(4);
  expect(await found(await cluster.user('nobody'), query)).toEqual([]);
});

test('finds the dependents of an object, now and in the past', async () => {
  expect(await found(cluster.admin, `owner=${ownerUid}`)).toEqual(['ConfigMap shop/web-1', 'Secret shop/web-key']);
  expect(await found(vi, `owner=${ownerUid}`)).toEqual(['ConfigMap shop/web-1']);
  expect(await found(vi, `owner=${ownerUid}&namespace=bank`)).toEqual([]);
  expect(await found(vi, `owner=${ownerUid}&namespace=shop&at=${beforeDeletion}`)).toEqual([
    'ConfigMap shop/gone',
    'ConfigMap shop/web-1',
  ]);
});

test.each([
  ['', 'specify either q or owner'],
  ['q=a&limit=501', 'limit: must be between 1 and 500, got 501'],
  ['q=a+b+c+d+e+f+g+h+i', 'q: must have at most 8 words, got 9'],
  ['owner=x&at=1', 'namespace: must be given with owner and at'],
])('rejects the query "%s"', async (query, message) => {
  expect(await vi.get(`/berth/v1/search?${query}`)).toMatchObject({ status: 400, body: { message } });
});

test('a Table with summary=true omits the annotations, which can repeat the values of a Secret', async () => {
  const headers = { accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' };
  const table = async (query: string): Promise<string> =>
    JSON.stringify(
      (await cluster.admin.send(`/api/v1/namespaces/shop/secrets${query}`, { method: 'GET', headers })).body,
    );
  expect(await table('')).toContain('swordfish');
  expect(await table('?summary=true')).toContain('"name":"web-key","namespace":"shop"');
  expect(await table('?summary=true')).not.toContain('swordfish');
});
