import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { addNode, deployment, pod } from '../../../../test/support/registry/registry-fixture.ts';
import { openServer, type ServerFixture } from './server-fixture.ts';

let server: ServerFixture;
beforeEach(async () => {
  server = await openServer();
});
afterEach(() => server[Symbol.asyncDispose]());

const maps = '/api/v1/namespaces/default/configmaps';
const map = (name: string, data: object = {}) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data });

describe('one object', () => {
  test('is created with 201, read back the same, replaced and deleted', async () => {
    const made = await server.call('POST', maps, map('a', { k: '1' }));
    expect(made.code).toBe(201);
    expect(made.headers['content-type']).toBe('application/json');
    expect(made.json.metadata).toMatchObject({ name: 'a', namespace: 'default' });
    expect((await server.call('GET', `${maps}/a`)).text).toBe(made.text);
    const put = await server.call('PUT', `${maps}/a`, { ...made.json, data: { k: '2' } });
    expect(put.code).toBe(200);
    expect(put.json.data).toEqual({ k: '2' });
    const gone = await server.call('DELETE', `${maps}/a`);
    expect(gone.json).toEqual({
      kind: 'Status',
      apiVersion: 'v1',
      metadata: {},
      status: 'Success',
      details: { name: 'a', kind: 'configmaps', uid: made.json.metadata.uid },
    });
    expect((await server.call('GET', `${maps}/a`)).code).toBe(404);
  });

  test('with graceful deletion gets the grace period from the query, and none with 0', async () => {
    const pods = '/api/v1/namespaces/default/pods';
    await addNode(server.registry);
    await server.call('POST', pods, pod('a', { nodeName: 'n1' }));
    const marked = await server.call('DELETE', `${pods}/a?gracePeriodSeconds=7`);
    expect(marked.json.metadata).toMatchObject({ deletionGracePeriodSeconds: 7 });
    await server.call('DELETE', `${pods}/a?gracePeriodSeconds=0`);
    expect((await server.call('GET', `${pods}/a`)).code).toBe(404);
  });

  test('is returned as YAML, a table or metadata if the client requests that', async () => {
    await server.call('POST', maps, map('a', { k: 'yes' }));
    const yaml = await server.call('GET', `${maps}/a`, undefined, { accept: 'application/yaml' });
    expect(yaml.headers['content-type']).toBe('application/yaml');
    expect(yaml.text).toContain('kind: ConfigMap\n');
    expect(yaml.text).toContain('k: "yes"\n');
    const table = await server.call('GET', `${maps}/a`, undefined, {
      accept: 'application/json;as=Table;v=v1;g=meta.k8s.io',
    });
    expect(table.json).toMatchObject({
      kind: 'Table',
      apiVersion: 'meta.k8s.io/v1',
      rows: [{ cells: ['a', 1, '0s'] }],
    });
    const partial = await server.call('GET', `${maps}/a`, undefined, {
      accept: 'application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io',
    });
    expect(partial.json).toMatchObject({ kind: 'PartialObjectMetadata', metadata: { name: 'a' } });
    expect(partial.json.data).toBeUndefined();
  });

  test('is accepted as YAML and without a content type', async () => {
    const yaml = 'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\ndata:\n  k: "1"\n';
    expect((await server.call('POST', maps, yaml, { 'content-type': 'application/yaml' })).code).toBe(201);
    expect((await server.call('POST', maps, JSON.stringify(map('b')))).code).toBe(201);
  });

  test('that is cluster-scoped has no namespace, whatever the body says', async () => {
    const roles = '/apis/rbac.authorization.k8s.io/v1/clusterroles';
    const role = { metadata: { name: 'a', namespace: 'default' }, rules: [] };
    const made = await server.call('POST', roles, role);
    expect([made.code, made.json.metadata.namespace]).toEqual([201, undefined]);
    const put = await server.call('PUT', `${roles}/a`, role);
    expect([put.code, put.json.metadata.namespace]).toEqual([200, undefined]);
  });

  test('without kind and apiVersion takes them from the path', async () => {
    const made = await server.call('POST', maps, { metadata: { name: 'a' } });
    expect(made.json).toMatchObject({ kind: 'ConfigMap', apiVersion: 'v1' });
  });

  test('can be read with a consistency parameter', async () => {
    await server.call('POST', maps, map('a'));
    const now = server.store.status().revision;
    for (const query of [
      'resourceVersion=0',
      `resourceVersion=${now}`,
      'consistency=stale',
      'consistency=bounded&maxStaleness=5s',
      `minRevision=${now}`,
    ])
      expect((await server.call('GET', `${maps}/a?${query}`)).code).toBe(200);
    server.store.elect({ leaderless: 'server-2 does not answer' });
    expect((await server.call('GET', `${maps}/a?consistency=stale`)).code).toBe(200);
    expect((await server.call('GET', `${maps}/a`)).json).toMatchObject({ reason: 'ServiceUnavailable' });
  });
});

describe('patch', () => {
  const path = '/apis/apps/v1/namespaces/default/deployments/web';
  const types = {
    strategic: 'application/strategic-merge-patch+json',
    merge: 'application/merge-patch+json',
    json: 'application/json-patch+json',
  };
  const patch = (type: string, body: unknown, query = '') =>
    server.call('PATCH', `${path}${query}`, body, { 'content-type': type });

  beforeEach(async () => {
    await server.call('POST', '/apis/apps/v1/namespaces/default/deployments', deployment('web'));
  });

  test('strategic merges containers by name', async () => {
    const body = {
      spec: {
        template: {
          spec: {
            containers: [
              { name: 'c', image: 'web:2' },
              { name: 'side', image: 's:1' },
            ],
          },
        },
      },
    };
    const { code, json } = await patch(types.strategic, body);
    expect(code).toBe(200);
    const containers = json.spec.template.spec.containers.map((one: { name: string; image: string }) => [
      one.name,
      one.image,
    ]);
    expect(containers).toEqual([
      ['c', 'web:2'],
      ['side', 's:1'],
    ]);
    expect(json.metadata.generation).toBe(2);
  });

  test('merge sets and removes', async () => {
    expect((await patch(types.merge, { metadata: { labels: { a: '1', b: '2' } } })).json.metadata.labels).toEqual({
      a: '1',
      b: '2',
    });
    expect((await patch(types.merge, { metadata: { labels: { a: null } } })).json.metadata.labels).toEqual({ b: '2' });
  });

  test('JSON patch applies its operations in order', async () => {
    const { json } = await patch(types.json, [
      { op: 'replace', path: '/spec/replicas', value: 7 },
      { op: 'test', path: '/spec/replicas', value: 7 },
    ]);
    expect(json.spec.replicas).toBe(7);
  });

  test('of /status leaves the spec alone', async () => {
    const body = { metadata: { annotations: { seen: 'yes' } }, spec: { replicas: 9 }, status: { replicas: 2 } };
    const { json } = await server.call('PATCH', `${path}/status`, body, { 'content-type': types.merge });
    expect(json.spec.replicas).toBe(3);
    expect(json.status.replicas).toBe(2);
    expect(json.metadata.annotations).toEqual({ seen: 'yes' });
  });

  test.each([
    [
      'plain JSON',
      'application/json',
      {},
      415,
      'accepted media types include: application/json-patch+json, application/merge-patch+json, application/strategic-merge-patch+json, application/apply-patch+yaml',
    ],
    ['an object as JSON patch', types.json, { spec: {} }, 400, 'error decoding patch'],
    [
      'a JSON patch whose test operation fails',
      types.json,
      [{ op: 'test', path: '/spec/replicas', value: 1 }],
      422,
      'the patch cannot be applied to the object',
    ],
    ['a stale version', types.merge, { metadata: { resourceVersion: '1' } }, 409, 'the object has been modified'],
    ['broken JSON', types.merge, '{"a":', 400, 'error decoding patch: json parse error'],
    ['a value that fails validation', types.merge, { spec: { replicas: -1 } }, 422, 'spec.replicas: Invalid value: -1'],
  ])('rejects %s', async (_case, type, body, code, message) => {
    const answer = await patch(type, body);
    expect([answer.code, answer.json.message]).toEqual([code, expect.stringContaining(message)]);
  });

  test('a dry run stores nothing', async () => {
    const { json } = await patch(types.merge, { spec: { replicas: 9 } }, '?dryRun=All');
    expect(json.spec.replicas).toBe(9);
    expect((await server.call('GET', path)).json.spec.replicas).toBe(3);
  });
});

describe('sub-resources', () => {
  test('scale reads and writes the replicas of a workload', async () => {
    await server.call('POST', '/apis/apps/v1/namespaces/default/deployments', deployment('web'));
    const path = '/apis/apps/v1/namespaces/default/deployments/web/scale';
    const { json } = await server.call('GET', path);
    expect(json).toMatchObject({
      kind: 'Scale',
      apiVersion: 'autoscaling/v1',
      metadata: { name: 'web', namespace: 'default' },
      spec: { replicas: 3 },
      status: { replicas: 0, selector: 'app=web' },
    });
    const put = await server.call('PUT', path, JSON.stringify({ ...json, spec: { replicas: 5 } }));
    expect([put.code, put.json.spec]).toEqual([200, { replicas: 5 }]);
    const patched = await server.call(
      'PATCH',
      path,
      { spec: { replicas: 0 } },
      { 'content-type': 'application/merge-patch+json' },
    );
    expect([patched.code, patched.json.spec]).toEqual([200, {}]);
    expect((await server.call('PUT', path, { ...json, spec: { replicas: 1 } })).code).toBe(409);
    const negative = await server.call(
      'PATCH',
      path,
      { spec: { replicas: -2 } },
      { 'content-type': 'application/merge-patch+json' },
    );
    expect([negative.code, negative.json.message]).toEqual([
      422,
      expect.stringContaining('Scale.autoscaling "web" is invalid: spec.replicas: Invalid value: -2'),
    ]);
  });

  test('the scale of a ReplicationController names its pods, though its selector is a plain map', async () => {
    const template = { metadata: { labels: { app: 'web' } }, spec: { containers: [{ name: 'c', image: 'i' }] } };
    const controllers = '/api/v1/namespaces/default/replicationcontrollers';
    const body = { metadata: { name: 'web' }, spec: { selector: { app: 'web' }, template } };
    expect((await server.call('POST', controllers, body)).code).toBe(201);
    expect((await server.call('GET', `${controllers}/web/scale`)).json.status.selector).toBe('app=web');
  });

  test('binding places a pod, by name in the path or in the body', async () => {
    const pods = '/api/v1/namespaces/default/pods';
    await addNode(server.registry);
    await server.call('POST', pods, pod('a'));
    await server.call('POST', pods, pod('b'));
    const binding = (name: string) => ({
      apiVersion: 'v1',
      kind: 'Binding',
      metadata: { name },
      target: { kind: 'Node', name: 'n1' },
    });
    const placed = await server.call('POST', `${pods}/a/binding`, binding('a'));
    expect([placed.code, placed.json.status]).toEqual([201, 'Success']);
    expect((await server.call('POST', '/api/v1/namespaces/default/bindings', binding('b'))).code).toBe(201);
    const { json } = await server.call('GET', `${pods}?fieldSelector=spec.nodeName=n1`);
    expect(json.items).toHaveLength(2);
    expect((await server.call('POST', `${pods}/a/binding`, binding('b'))).code).toBe(400);
    expect((await server.call('POST', `${pods}/a/binding`, { metadata: {} })).code).toBe(422);
  });

  test('eviction deletes a pod', async () => {
    const pods = '/api/v1/namespaces/default/pods';
    await server.call('POST', pods, pod('a'));
    const eviction = {
      apiVersion: 'policy/v1',
      kind: 'Eviction',
      metadata: { name: 'a', namespace: 'default' },
      deleteOptions: {},
    };
    const { code, json } = await server.call('POST', `${pods}/a/eviction`, eviction);
    expect([code, json.status]).toEqual([201, 'Success']);
    expect((await server.call('GET', `${pods}/a`)).code).toBe(404);
  });

  test('finalize completes the deletion of a namespace', async () => {
    await server.call('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } });
    const marked = await server.call('DELETE', '/api/v1/namespaces/shop');
    expect(marked.json.status.phase).toBe('Terminating');
    const { code } = await server.call('PUT', '/api/v1/namespaces/shop/finalize', { ...marked.json, spec: {} });
    expect(code).toBe(200);
    expect((await server.call('GET', '/api/v1/namespaces/shop')).code).toBe(404);
  });
});

describe('deletecollection', () => {
  test('deletes the selected objects and returns them', async () => {
    for (const [name, labels] of [
      ['a', { app: 'x' }],
      ['b', { app: 'y' }],
      ['c', { app: 'x' }],
    ] as const)
      await server.call('POST', maps, { metadata: { name, labels } });
    const { code, json } = await server.call('DELETE', `${maps}?labelSelector=app%3Dx`);
    expect(code).toBe(200);
    expect(json.items.map((item: { metadata: { name: string } }) => item.metadata.name)).toEqual(['a', 'c']);
    const left = await server.call('GET', maps);
    expect(left.json.items.map((item: { metadata: { name: string } }) => item.metadata.name)).toEqual(['b']);
  });
});
