import { realWorld } from '@berth/world';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { addNode, configMap, deployment, pod, service } from '../../../../test/support/registry/registry-fixture.ts';
import { openServer, type ServerFixture } from './server-fixture.ts';

let server: ServerFixture;
let wallMs = Date.UTC(2026, 4, 2, 10);
beforeEach(async () => {
  const clock = { monotonicMs: realWorld.clock.monotonicMs, wallMs: () => wallMs };
  server = await openServer({ world: { ...realWorld, clock } });
});
afterEach(() => server[Symbol.asyncDispose]());

const home = '/api/v1/namespaces/default';
const maps = `${home}/configmaps`;
const leases = '/apis/coordination.k8s.io/v1/namespaces/default/leases';
const deployments = '/apis/apps/v1/namespaces/default/deployments';

describe('a deletion returns', () => {
  test.each([
    ['services', service('a')],
    ['serviceaccounts', { metadata: { name: 'a' } }],
    ['pods', pod('a')],
  ])('the object of %s', async (plural, object) => {
    const made = await server.call('POST', `${home}/${plural}`, object);
    const gone = await server.call('DELETE', `${home}/${plural}/a`);
    expect(gone.json).toMatchObject({ kind: made.json.kind, metadata: { name: 'a', uid: made.json.metadata.uid } });
  });

  test.each([
    ['secrets', { metadata: { name: 'a' } }],
    ['endpoints', { metadata: { name: 'a' } }],
  ])('a Success for %s', async (plural, object) => {
    await server.call('POST', `${home}/${plural}`, object);
    expect((await server.call('DELETE', `${home}/${plural}/a`)).json).toMatchObject({
      kind: 'Status',
      status: 'Success',
    });
  });
});

describe('PUT of a missing object', () => {
  test.each([
    [leases, { spec: { holderIdentity: 'me' } }],
    [`${home}/services`, service('a')],
    [`${home}/endpoints`, {}],
  ])('creates it in %s', async (path, object) => {
    const put = await server.call('PUT', `${path}/a`, { ...object, metadata: { name: 'a', resourceVersion: '1' } });
    expect(put.code).toBe(201);
    expect((await server.call('GET', `${path}/a`)).json.metadata.uid).toBe(put.json.metadata.uid);
  });

  test('is rejected for all other kinds, for another name, and for an object with a uid', async () => {
    expect((await server.call('PUT', `${maps}/a`, configMap('a'))).code).toBe(404);
    expect((await server.call('PUT', `${leases}/a`, { metadata: { name: 'b' } })).code).toBe(400);
    expect((await server.call('PUT', `${leases}/a`, { metadata: { name: 'a', uid: 'gone' } })).code).toBe(404);
    expect((await server.call('GET', leases)).json.items).toEqual([]);
  });
});

test('labels sent to /status are ignored only for Deployments', async () => {
  const change = { metadata: { labels: { app: 'new' }, annotations: { note: 'new' } } };
  const merge = { 'content-type': 'application/merge-patch+json' };
  await server.call('POST', deployments, { ...deployment('a'), metadata: { name: 'a', labels: { app: 'old' } } });
  await server.call('POST', `${home}/services`, service('a'));
  const patched = await server.call('PATCH', `${deployments}/a/status`, change, merge);
  expect(patched.json.metadata).toMatchObject({ labels: { app: 'old' }, annotations: { note: 'new' } });
  const other = await server.call('PATCH', `${home}/services/a/status`, change, merge);
  expect(other.json.metadata).toMatchObject({ labels: { app: 'new' } });
});

describe('a new object that names a resourceVersion', () => {
  const sent = (name: string) => ({ metadata: { name, resourceVersion: '5' } });

  test('is rejected', async () => {
    const { code, json } = await server.call('POST', maps, sent('a'));
    expect([code, json.message]).toEqual([400, 'resourceVersion should not be set on objects to be created']);
  });

  test('is accepted in a dry run, which stores nothing', async () => {
    expect((await server.call('POST', `${maps}?dryRun=All`, sent('a'))).code).toBe(201);
  });

  test('gets its other validation errors first', async () => {
    const { json } = await server.call('POST', maps, sent('A_'));
    expect(json.details.causes).toMatchObject([{ field: 'metadata.name' }]);
  });
});

test('the pages of a list share one revision for some minutes, after which the rest shows the current state', async () => {
  for (const name of ['a', 'b', 'c', 'd']) await server.call('POST', maps, configMap(name));
  const first = await server.call('GET', `${maps}?limit=1`);
  await server.call('DELETE', `${maps}/c`);
  wallMs += 5 * 60_000;
  const second = await server.call('GET', `${maps}?limit=1&continue=${first.json.metadata.continue}`);
  expect(second.code).toBe(200);
  wallMs += 5 * 60_000;
  const expired = await server.call('GET', `${maps}?limit=1&continue=${second.json.metadata.continue}`);
  expect([expired.code, expired.json.reason]).toEqual([410, 'Expired']);
  const rest = await server.call('GET', `${maps}?continue=${expired.json.metadata.continue}`);
  expect(rest.json.items.map((item: { metadata: { name: string } }) => item.metadata.name)).toEqual(['d']);
});

test('an evicted running pod reports why it is terminating', async () => {
  await addNode(server.registry);
  await server.call('POST', `${home}/pods`, pod('a', { nodeName: 'n1' }));
  await server.call('POST', `${home}/pods/a/eviction`, { metadata: { name: 'a' } });
  const { json } = await server.call('GET', `${home}/pods/a`);
  expect(json.metadata.deletionTimestamp).toBeDefined();
  expect(json.status.conditions).toContainEqual(
    expect.objectContaining({ type: 'DisruptionTarget', status: 'True', reason: 'EvictionByEvictionAPI' }),
  );
});

describe('every JSON response', () => {
  test.each(['/api', '/apis', '/api/v1', '/version', maps, `${maps}/a`, `${maps}/none`, `${deployments}?limit=1`])(
    'of %s ends with a newline',
    async (path) => {
      await server.call('POST', maps, configMap('a'));
      expect((await server.call('GET', path)).text).toMatch(/\}\n$/);
    },
  );

  test.each(['/api', '/apis', '/apis/apps', '/api/v1', '/version', maps])(
    'of %s is the same with a trailing slash',
    async (path) => {
      expect((await server.call('GET', `${path}/`)).text).toBe((await server.call('GET', path)).text);
    },
  );
});

test('of a list has the kind only on the list, not on its items', async () => {
  await server.call('POST', maps, configMap('a'));
  for (const accept of ['application/json', 'application/yaml']) {
    const { text } = await server.call('GET', maps, undefined, { accept });
    expect(text.match(/kind/g)).toHaveLength(1);
  }
});

test('the version names the commit that runs', async () => {
  expect((await server.call('GET', '/version')).json.gitCommit).toMatch(/^([0-9a-f]{40}|unknown)$/);
});

test("an idle connection is kept for longer than the 90 s for which Go's clients use it again", async () => {
  const { host, port } = await server.listen('127.0.0.1', 0);
  const { headers } = await fetch(`http://${host}:${port}/version`);
  expect(Number(headers.get('keep-alive')?.replace('timeout=', ''))).toBeGreaterThan(90);
});
