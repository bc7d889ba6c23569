import { afterEach, beforeEach, expect, test } from 'vitest';
import { admin, pod } from '../../../../test/support/registry/registry-fixture.ts';
import { openServer, type ServerFixture } from './server-fixture.ts';

const path = '/api/v1/namespaces/default/pods/web';
const merge = { 'content-type': 'application/strategic-merge-patch+json' };

let server: ServerFixture;
beforeEach(async () => {
  server = await openServer();
  await server.registry.create('pods', 'default', pod('web'), admin);
});
afterEach(() => server[Symbol.asyncDispose]());

const add = (...ephemeralContainers: readonly object[]) =>
  server.call('PATCH', `${path}/ephemeralcontainers`, { spec: { ephemeralContainers } }, merge);

test('ephemeral containers are appended, and nothing else in the pod changes', async () => {
  await add({ name: 'one', image: 'tools' });
  const { code, json } = await server.call(
    'PATCH',
    `${path}/ephemeralcontainers`,
    {
      metadata: { labels: { a: 'b' } },
      spec: { hostname: 'x', ephemeralContainers: [{ name: 'two', image: 'tools' }] },
    },
    merge,
  );
  expect(code).toBe(200);
  expect(json.spec.ephemeralContainers.map(({ name }: { name: string }) => name).sort()).toEqual(['one', 'two']);
  expect([json.spec.hostname, json.metadata.labels]).toEqual([undefined, undefined]);
});

test.each([
  [
    'an existing ephemeral container is changed',
    { name: 'one', image: 'other' },
    'existing ephemeral containers "one" may not be changed',
  ],
  ['the name is taken', { name: 'c', image: 'tools' }, 'spec.ephemeralContainers[0].name: Duplicate value: "c"'],
  [
    'it has a probe',
    { name: 'two', image: 'a', livenessProbe: { tcpSocket: { port: 1 } } },
    'cannot be set for an Ephemeral Container',
  ],
  [
    'its target container does not exist',
    { name: 'two', image: 'a', targetContainerName: 'x' },
    'targetContainerName: Not found: "x"',
  ],
])('rejected when %s', async (_case, container, message) => {
  await add({ name: 'one', image: 'tools' });
  const { code, json } = await add(container);
  expect([code, json.message]).toEqual([422, expect.stringContaining(message)]);
});

test('ephemeral containers cannot be removed, or added by a plain update', async () => {
  await add({ name: 'one', image: 'tools' });
  const { json: stored } = await server.call('GET', path);
  const { ephemeralContainers: _, ...spec } = stored.spec;
  const removed = await server.call('PUT', `${path}/ephemeralcontainers`, { ...stored, spec });
  expect(removed.json.message).toContain('existing ephemeral containers "one" may not be removed');
  const changed = { ...stored, spec: { ...spec, ephemeralContainers: [{ name: 'two', image: 'a' }] } };
  expect((await server.call('PUT', path, changed)).json.message).toContain('changed: spec.ephemeralContainers');
});
