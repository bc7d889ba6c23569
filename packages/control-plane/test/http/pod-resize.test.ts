import { afterEach, beforeEach, expect, test } from 'vitest';
import { admin, pod } from '../../../../test/support/registry/registry-fixture.ts';
import { openServer, type ServerFixture } from './server-fixture.ts';

const path = '/api/v1/namespaces/default/pods/web';
const merge = { 'content-type': 'application/strategic-merge-patch+json' };
const small = { requests: { cpu: '100m', memory: '50Mi' }, limits: { cpu: '200m', memory: '100Mi' } };

let server: ServerFixture;
beforeEach(async () => {
  server = await openServer();
  const containers = [{ name: 'c', image: 'web:1', resources: small }];
  await server.registry.create('pods', 'default', pod('web', { containers }), admin);
});
afterEach(() => server[Symbol.asyncDispose]());

const resize = (resources: object, more: object = {}) =>
  server.call('PATCH', `${path}/resize`, { spec: { ...more, containers: [{ name: 'c', resources }] } }, merge);

test('CPU and memory of a pod change in place, and nothing else does', async () => {
  const { code, json } = await resize({ limits: { cpu: '300m' } }, { hostname: 'x' });
  expect(code).toBe(200);
  expect(json.spec.containers[0].resources).toEqual({ ...small, limits: { cpu: '300m', memory: '100Mi' } });
  expect([json.spec.hostname, json.metadata.generation]).toEqual([undefined, 2]);
  expect((await server.call('GET', `${path}/resize`)).json).toEqual((await server.call('GET', path)).json);
});

test('the resize subresource can be read and replaced', async () => {
  const { json } = await server.call('GET', `${path}/resize`);
  json.spec.containers[0].resources.limits.cpu = '400m';
  await server.call('PUT', `${path}/resize`, json);
  expect((await server.call('GET', path)).json.spec.containers[0].resources.limits.cpu).toBe('400m');
});

test.each([
  ['the QoS class would change', { requests: { cpu: '200m', memory: '100Mi' } }, 'Pod QOS Class may not change'],
  ['a limit would be removed', { limits: { memory: null } }, 'resource limits cannot be removed'],
  ['a request exceeds its limit', { requests: { cpu: '1' } }, 'must be less than or equal to cpu limit of 200m'],
  [
    'it changes a resource other than CPU and memory',
    { limits: { 'ephemeral-storage': '1Gi' } },
    'only cpu and memory resources are mutable',
  ],
])('rejected when %s', async (_case, resources, message) => {
  const { code, json } = await resize(resources);
  expect([code, json.message]).toEqual([422, expect.stringContaining(message)]);
});

test('a quota counts the increase in resources', async () => {
  await server.registry.create(
    'resourcequotas',
    'default',
    { metadata: { name: 'few' }, spec: { hard: { 'limits.cpu': '250m' } } },
    admin,
  );
  expect((await resize({ limits: { cpu: '250m' } })).code).toBe(200);
  const { code, json } = await resize({ limits: { cpu: '300m' } });
  expect([code, json.message]).toEqual([
    403,
    expect.stringContaining('exceeded quota: few, requested: limits.cpu=50m, used: limits.cpu=250m'),
  ]);
});

test('an equivalent quantity changes nothing, and a replacement resizes too', async () => {
  const { json } = await resize({ limits: { cpu: '0.2' } });
  expect(json.metadata.generation).toBe(1);
  json.spec.containers[0].resources.limits.cpu = '300m';
  expect((await server.call('PUT', `${path}/resize`, json)).json).toMatchObject({
    metadata: { generation: 2 },
    spec: json.spec,
  });
});
