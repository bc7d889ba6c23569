import { resources } from '@berth/api';
import { afterEach, beforeEach, expect, test } from 'vitest';
import {
  addNode,
  admin,
  type Fixture,
  openTestRegistry,
  pod,
} from '../../../../test/support/registry/registry-fixture.ts';
import { predecessorAdmission } from '../../src/scheduling/predecessor-admission.ts';

let engine: Fixture;
beforeEach(async () => {
  engine = await openTestRegistry({ admission: (cache) => [predecessorAdmission(cache)] });
  for (const name of ['n1', 'n2']) await addNode(engine.registry, name);
});
afterEach(() => engine[Symbol.asyncDispose]());

const claim = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
const hostPath = [{ name: 'data', hostPath: { path: '/srv/data' } }];
const refusal = 'its predecessor old may still use the same data on node n1';

async function create(resource: string, object: object): Promise<object> {
  const { apiVersion, kind, metadata } = await engine.registry.create(resource, 'default', object, admin);
  await engine.cache.waitFor(Number(metadata.resourceVersion) as never);
  return { ownerReferences: [{ apiVersion, kind, name: metadata.name, uid: metadata.uid, controller: true }] };
}

const addPod = (name: string, spec: object, metadata: object = {}) =>
  create('pods', { ...pod(name, spec), metadata: { name, ...metadata } });
const bind = (nodeName: string) =>
  engine.registry.typed.bind({ namespace: 'default', pod: 'new', nodeName }, admin).then(() => 'bound', String);

async function removeOld(gracePeriodSeconds: number): Promise<void> {
  await engine.registry.typed.delete(
    resources.pods,
    { namespace: 'default', name: 'old' },
    { gracePeriodSeconds },
    admin,
  );
  await create('configmaps', { metadata: { generateName: 'barrier-' } });
}

test.each([
  ['a claim', claim, 'n1', refusal],
  ['a host path', hostPath, 'n1', refusal],
  ['a host path', hostPath, 'n2', 'bound'],
  ['no volume', [], 'n1', 'bound'],
])('with %s, a replacement does not join its original on n1: case %#', async (_, volumes, node, outcome) => {
  await addPod('old', { volumes, nodeName: 'n1' });
  await addPod('new', { volumes }, { annotations: { 'berth.dev/replaces': 'old' } });
  expect(await bind(node)).toContain(outcome);
});

test.each([
  ['Recreate', 'another revision', false, refusal],
  ['Recreate', 'the same revision', true, refusal],
  ['Recreate', 'the same revision', false, 'bound'],
  ['RollingUpdate', 'another revision', true, 'bound'],
])('with %s, beside a pod of %s whose deletion is %s: %s', async (type, revision, isDeleted, outcome) => {
  const labels = { app: 'db' };
  const spec = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod('db')['spec'] } };
  const owner = await create('deployments.apps', { metadata: { name: 'db' }, spec: { ...spec, strategy: { type } } });
  const first = await create('replicasets.apps', { metadata: { name: 'db-1', ...owner }, spec });
  const second = await create('replicasets.apps', { metadata: { name: 'db-2', ...owner }, spec });
  await addPod('old', { volumes: claim, nodeName: 'n1' }, first);
  await addPod('new', { volumes: claim }, revision === 'another revision' ? second : first);
  if (isDeleted) await removeOld(30);
  expect(await bind('n1')).toContain(outcome);
  if (outcome === 'bound') return;
  await removeOld(0);
  expect(await bind('n1')).toBe('bound');
});
