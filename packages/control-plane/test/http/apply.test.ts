import { afterAll, beforeAll, expect, test } from 'vitest';
import { openServer, type Reply, type ServerFixture } from './server-fixture.ts';

let server: ServerFixture;
beforeAll(async () => {
  server = await openServer();
});
afterAll(() => server[Symbol.asyncDispose]());

const collection = '/api/v1/namespaces/default/configmaps';

function apply(name: string, data: object, query = '?fieldManager=red', more: object = {}): Promise<Reply> {
  const body = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data, ...more };
  return server.call('PATCH', `${collection}/${name}${query}`, JSON.stringify(body), {
    'content-type': 'application/apply-patch+yaml',
  });
}

const managers = ({ json }: Reply): readonly string[] =>
  json.metadata.managedFields.map(
    (entry: { manager: string; operation: string }) => `${entry.manager} ${entry.operation}`,
  );

test('an apply creates the object, updates it, and writes nothing if nothing changes', async () => {
  const made = await apply('made', { a: '1' });
  expect([made.code, made.json.data, managers(made)]).toEqual([201, { a: '1' }, ['red Apply']]);
  const changed = await apply('made', { b: '1' });
  expect([changed.code, changed.json.data]).toEqual([200, { b: '1' }]);
  const again = await apply('made', { b: '1' });
  expect(again.json.metadata.resourceVersion).toBe(changed.json.metadata.resourceVersion);
});

test('a conflict names the field and the manager, and force overrides it', async () => {
  await apply('shared', { a: '1' });
  const { code, json } = await apply('shared', { a: '2' }, '?fieldManager=blue');
  expect([code, json.reason, json.message]).toEqual([
    409,
    'Conflict',
    'Apply failed with 1 conflict: conflict with "red": .data.a',
  ]);
  expect(json.details.causes).toEqual([
    { reason: 'FieldManagerConflict', message: 'conflict with "red"', field: '.data.a' },
  ]);
  const forced = await apply('shared', { a: '2' }, '?fieldManager=blue&force=true');
  expect([forced.json.data, managers(forced)]).toEqual([{ a: '2' }, ['blue Apply']]);
});

test('create and update own the changed fields, under the given manager or the program name', async () => {
  const body = { metadata: { name: 'updated' }, data: { a: '1' } };
  await server.call('POST', `${collection}?fieldManager=hand`, body);
  const patch = { 'content-type': 'application/merge-patch+json', 'user-agent': 'tool/1.0 (linux)' };
  const patched = await server.call('PATCH', `${collection}/updated`, JSON.stringify({ data: { b: '1' } }), patch);
  expect(managers(patched)).toEqual(['hand Update', 'tool Update']);
  expect((await apply('updated', { a: '2', b: '2' })).json.message).toBe(
    [
      'Apply failed with 2 conflicts: conflicts with "hand" using v1 at 2026-05-02T10:00:00Z:',
      '- .data.a',
      'conflicts with "tool" using v1 at 2026-05-02T10:00:00Z:',
      '- .data.b',
    ].join('\n'),
  );
});

test('the manager that scales a workload owns its replicas', async () => {
  const path = '/apis/apps/v1/namespaces/default/deployments/web';
  const labels = { app: 'web' };
  const spec = {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'web:1' }] } },
  };
  const send = (fields: object): Promise<Reply> =>
    server.call(
      'PATCH',
      `${path}?fieldManager=red`,
      JSON.stringify({
        apiVersion: 'apps/v1',
        kind: 'Deployment',
        metadata: { name: 'web' },
        spec: { ...spec, ...fields },
      }),
      { 'content-type': 'application/apply-patch+yaml' },
    );
  await send({ replicas: 1 });
  const merge = { 'content-type': 'application/merge-patch+json' };
  await server.call('PATCH', `${path}/scale?fieldManager=scaler`, JSON.stringify({ spec: { replicas: 3 } }), merge);
  expect((await send({ replicas: 1 })).json.details.causes).toMatchObject([
    { message: expect.stringContaining('"scaler" with subresource "scale"'), field: '.spec.replicas' },
  ]);
  expect((await send({})).json.spec.replicas).toBe(3);
});

test.each([
  { what: 'no field manager', query: '', code: 422, says: 'fieldManager: Required value' },
  {
    what: 'a field manager name that is too long',
    query: `?fieldManager=${'m'.repeat(129)}`,
    code: 422,
    says: 'Too long',
  },
  { what: 'an unknown field', more: { dta: {} }, code: 400, says: 'unknown field "dta"' },
  { what: 'a value of a wrong type', more: { data: 'x' }, code: 400, says: 'cannot unmarshal' },
  {
    what: 'a name that differs from the URL',
    more: { metadata: { name: 'two' } },
    code: 400,
    says: 'the name on the URL (bad)',
  },
  { what: 'another kind', more: { kind: 'Secret' }, code: 400, says: 'does not match the expected kind' },
  { what: 'no kind', more: { kind: undefined }, code: 400, says: 'must specify its kind' },
  {
    what: 'managedFields set',
    more: { metadata: { name: 'bad', managedFields: [] } },
    code: 400,
    says: 'must be nil',
  },
  {
    what: 'the uid of an object that does not exist',
    more: { metadata: { name: 'bad', uid: 'u' } },
    code: 409,
    says: 'UID',
  },
])('an apply with $what is rejected', async ({ query = '?fieldManager=red', more = {}, code, says }) => {
  const answer = await apply('bad', { a: '1' }, query, more);
  expect([answer.code, answer.json.message]).toEqual([code, expect.stringContaining(says)]);
});

test('force is allowed only for an apply', async () => {
  await apply('forced', { a: '1' });
  const merge = { 'content-type': 'application/merge-patch+json' };
  const { code, json } = await server.call('PATCH', `${collection}/forced?force=true`, '{}', merge);
  expect([code, json.message]).toEqual([422, expect.stringContaining('force: Forbidden')]);
});

test('fields that the server adds have no manager', async () => {
  const pod = { metadata: { name: 'plain' }, spec: { containers: [{ name: 'main', image: 'web:1' }] } };
  const { json } = await server.call('POST', '/api/v1/namespaces/default/pods?fieldManager=hand', pod);
  expect(json.spec.volumes).toHaveLength(1);
  const [{ fieldsV1: owned }] = json.metadata.managedFields;
  const defaults = ['dnsPolicy', 'enableServiceLinks', 'restartPolicy', 'schedulerName', 'securityContext'];
  const expected = ['containers', ...defaults, 'terminationGracePeriodSeconds'].map((name) => `f:${name}`);
  expect(Object.keys(owned['f:spec'])).toEqual(expected);
});
