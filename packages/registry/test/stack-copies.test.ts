import { afterEach, beforeEach, expect, test } from 'vitest';
import { copyNamespaceObject } from '../../../test/support/copy-namespace.ts';
import { admin, type Fixture, openTestRegistry } from '../../../test/support/registry/registry-fixture.ts';

let engine: Fixture;
beforeEach(async () => {
  engine = await openTestRegistry();
  const server = { requester: { user: 'system:controller:test', groups: ['system:servers'] }, cause: 'test' };
  await engine.registry.create('namespaces', undefined, copyNamespaceObject(), server);
  await engine.registry.create('namespaces', undefined, { metadata: { name: 'copy-shop' } }, admin);
});
afterEach(() => engine[Symbol.asyncDispose]());

test.each([
  ['copy-1', { priority: -2_000_000_000, preemptionPolicy: 'Never' }],
  ['copy-shop', { priority: 0, preemptionPolicy: 'PreemptLowerPriority' }],
])('a pod in %s gets %j', async (namespace, expected) => {
  const spec = { containers: [{ name: 'web', image: 'web:1' }], preemptionPolicy: 'PreemptLowerPriority' };
  const created = await engine.registry.create('pods', namespace, { metadata: { name: 'web' }, spec }, admin);
  expect(created).toMatchObject({ spec: expected });
});

test.each([
  ['copy-1', ['team']],
  ['copy-shop', ['berth.dev/standby-interval', 'team']],
])('a claim in %s keeps the annotations %j', async (namespace, keys) => {
  const claim = {
    metadata: { name: 'data', annotations: { 'berth.dev/standby-interval': '1m', team: 'a' } },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  };
  const { metadata } = await engine.registry.create('persistentvolumeclaims', namespace, claim, admin);
  expect(Object.keys(metadata.annotations ?? {}).toSorted()).toEqual(keys);
});
