import { type ApiObject, applyMergePatch, encodeObject, type Kind, resources } from '@berth/api';
import { realWorld } from '@berth/world';
import { expect, onTestFinished, test } from 'vitest';
import {
  admin,
  at,
  deployment,
  newest,
  openTestRegistry,
  pod,
  rejectionOf,
} from '../../../test/support/registry/registry-fixture.ts';
import { createRegistry, type StoredObject, type WriteContext } from '../src/index.ts';
import { storageKey } from '../src/stored/resource-key.ts';

const berth = 'berth-control-plane';
const kubernetes = 'kube-controller-manager';
const name = { namespace: 'default', name: 'web' };
const controller: WriteContext = { requester: { user: 'c', groups: ['system:servers'] }, cause: 'controller:test' };
const client = (manager: string, subresource = ''): WriteContext => ({
  ...admin,
  fieldManager: { name: manager, subresource },
});
const claim = (storage: string) => ({ spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage } } } });
const binding = {
  metadata: { annotations: { 'pv.kubernetes.io/bound-by-controller': 'yes' } },
  spec: { volumeName: 'v' },
};
const withoutReplicas = applyMergePatch(deployment('web'), { spec: { replicas: null } }) as object;

async function open(kind: Kind) {
  const fixture = await openTestRegistry();
  onTestFinished(() => fixture[Symbol.asyncDispose]());
  const { store } = fixture;
  const registry = createRegistry({ store, world: realWorld });
  const read = async () => (await registry.read(kind, name, newest)).object() as StoredObject;
  const whole = (value: object) => ({ apiVersion: kind.apiVersion, kind: kind.kind, metadata: name, ...value });
  return {
    registry,
    read,
    create: (value: object, context: WriteContext) => registry.create(kind, 'default', whole(value), context),
    apply: (value: object, manager = 'flux') =>
      registry.apply(kind, name, 'object', { value: whole(value), manager, force: false }, admin),
    patch: (value: object, context: WriteContext) =>
      registry.patch(kind, name, 'status' in value ? 'status' : 'object', { type: 'merge', value }, context),
    /** As a server of 0.2.0 writes. */
    async patchUnrecorded(patch: object) {
      const value = encodeObject(kind, applyMergePatch(await read(), patch) as ApiObject);
      await store.txn({ compare: [], success: [{ kind: 'put', key: storageKey(kind, name), value }] });
    },
    async owners(field: string) {
      const entries = (await read()).metadata.managedFields ?? [];
      return entries
        .filter(({ fieldsV1 }) => JSON.stringify(fieldsV1).includes(`"f:${field}"`))
        .map(({ manager, subresource }) => (subresource ? `${manager}/${subresource}` : manager));
    },
  };
}

test('Berth owns what it creates, updates and reports', async () => {
  const { create, owners, patch } = await open(resources.persistentVolumeClaims);
  await create(claim('1Gi'), controller);
  expect(await owners('storage')).toEqual([berth]);
  await patch(binding, controller);
  await patch({ status: { phase: 'Bound' } }, controller);
  expect([await owners('volumeName'), await owners('phase')]).toEqual([[berth], [`${berth}/status`]]);
});

test('a count that Berth scaled stays when a manifest drops it, and returns to an applier without a conflict', async () => {
  const { apply, owners, patch, read } = await open(resources.deployments);
  await apply(deployment('web', 2));
  await patch({ spec: { replicas: 4 } }, controller);
  for (let index = 0; index < 12; index += 1)
    await patch({ metadata: { labels: { [`l${index}`]: '' } } }, client(`tool-${index}`));
  expect(await owners('replicas')).toEqual([`${berth}/scale`, `${kubernetes}/scale`]);
  await apply(withoutReplicas);
  expect(at(await read(), 'spec', 'replicas')).toBe(4);
  await apply(deployment('web', 2));
  expect(await owners('replicas')).toEqual(['flux']);
});

test("Kubernetes' manager shares only the spec fields that Berth changes in a client's object", async () => {
  const { create, owners, patch } = await open(resources.persistentVolumeClaims);
  await create(claim('1Gi'), client('argocd'));
  await patch(binding, controller);
  await patch({ status: { phase: 'Bound' } }, controller);
  expect(await Promise.all(['volumeName', 'storage', 'annotations', 'phase'].map(owners))).toEqual([
    [berth, kubernetes],
    ['argocd'],
    [berth],
    [`${berth}/status`],
  ]);
});

test('a count that 0.3.0 scaled gets its second manager when it next changes', async () => {
  const { apply, owners, patch, patchUnrecorded, read } = await open(resources.deployments);
  await apply(deployment('web', 2));
  await patch({ spec: { replicas: 4 } }, controller);
  const managedFields = (await read()).metadata.managedFields?.filter(({ manager }) => manager !== kubernetes);
  await patchUnrecorded({ metadata: { managedFields } });
  expect((await patch({ spec: { replicas: 4 } }, controller)).kind).toBe('unchanged');
  await patch({ spec: { replicas: 0 } }, controller);
  expect(await owners('replicas')).toEqual([`${berth}/scale`, `${kubernetes}/scale`]);
  await patch({ spec: { replicas: 3 } }, client('kubectl'));
  expect(await owners('replicas')).toEqual(['kubectl']);
});

test.each([
  ['flux', berth],
  [berth, 'flux'],
  [kubernetes, 'flux'],
])('the applier %s conflicts with the applier %s', async (first, second) => {
  const { apply } = await open(resources.deployments);
  await apply(deployment('web', 2), first);
  expect((await rejectionOf(apply(deployment('web', 3), second))).code).toBe(409);
});

test("a workload's pod has no managers until a client changes more than its status", async () => {
  const { create, owners, patch, read, registry } = await open(resources.pods);
  await create(pod('web'), controller);
  await registry.bind({ namespace: 'default', pod: 'web', nodeName: 'n' }, controller);
  await patch({ status: { phase: 'Running' } }, controller);
  await patch({ status: { message: 'm' } }, client('kubelet', 'status'));
  expect((await patch({}, client('kubectl'))).kind).toBe('unchanged');
  expect((await read()).metadata.managedFields).toBeUndefined();
  await patch({ metadata: { labels: { debug: 'on' } } }, client('kubectl'));
  expect(await Promise.all(['debug', 'image', 'phase'].map(owners))).toEqual([
    ['kubectl'],
    [berth],
    [`${berth}/status`],
  ]);
});

test("the binding of a client's pod is recorded", async () => {
  const { create, owners, registry } = await open(resources.pods);
  await create(pod('web'), client('kubectl'));
  await registry.bind({ namespace: 'default', pod: 'web', nodeName: 'n' }, controller);
  expect(await Promise.all(['image', 'nodeName', 'conditions'].map(owners))).toEqual([
    ['kubectl'],
    [berth],
    [`${berth}/status`],
  ]);
});

test('managers that a client cleared stay cleared, and the next apply conflicts as in Kubernetes', async () => {
  const { apply, patch, read } = await open(resources.deployments);
  await apply(deployment('web', 2));
  await patch({ metadata: { managedFields: [{}] } }, client('kubectl'));
  await patch({ status: { observedGeneration: 1 } }, controller);
  expect((await read()).metadata.managedFields).toBeUndefined();
  expect((await rejectionOf(apply(deployment('web', 3)))).message).toContain('before-first-apply');
});

test.each([controller, { ...client('berth-restore'), restore: {} }])(
  'a restore by $cause keeps the managers',
  async (context) => {
    const { apply, create, patch, read, registry } = await open(resources.deployments);
    await apply(deployment('web', 2));
    await patch({ spec: { replicas: 4 } }, controller);
    const {
      metadata: { managedFields },
      spec,
    } = await read();
    await registry.delete(resources.deployments, name, {}, admin);
    await create({ metadata: { ...name, managedFields }, spec }, context);
    expect((await read()).metadata.managedFields).toEqual(managedFields);
  },
);

const entry = (manager: string, operation: string, field: string) => [
  { manager, operation, apiVersion: 'v1', fieldsType: 'FieldsV1', fieldsV1: { 'f:spec': { [`f:${field}`]: {} } } },
];

test.each([
  ['no managers', null],
  ['only its creator', entry('kubectl', 'Update', 'accessModes')],
  ['before-first-apply', entry('before-first-apply', 'Update', 'volumeName')],
  ['an applier that took over the binding', entry('flux', 'Apply', 'volumeName')],
])('a claim that 0.2.0 stored with %s keeps its volume', async (_, managedFields) => {
  const { apply, create, owners, patchUnrecorded, read } = await open(resources.persistentVolumeClaims);
  await create(claim('1Gi'), controller);
  await patchUnrecorded({ ...binding, metadata: { ...binding.metadata, managedFields } });
  await apply(claim('1Gi'));
  expect(await owners('volumeName')).toEqual([berth]);
  expect(await read()).toMatchObject(binding);
});

test('the status and annotations that 0.2.0 wrote get their owner, and defaults get none', async () => {
  const { apply, owners, patch, patchUnrecorded } = await open(resources.deployments);
  await apply(deployment('web'));
  await patchUnrecorded({ metadata: { annotations: { revision: '1' } }, status: { observedGeneration: 1 } });
  await patch({ spec: { paused: true } }, client('kubectl'));
  expect(await Promise.all(['revision', 'observedGeneration', 'dnsPolicy'].map(owners))).toEqual([
    [berth],
    [`${berth}/status`],
    [],
  ]);
});

test.each([
  ['web', 4],
  ['other', 1],
])('after 0.2.0 autoscaled %s, dropping the count of web leaves %i', async (target, left) => {
  const { apply, patchUnrecorded, read, registry } = await open(resources.deployments);
  await apply(deployment('web', 2));
  await patchUnrecorded({ spec: { replicas: 4 } });
  const autoscaler = {
    metadata: name,
    spec: { maxReplicas: 6, scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: target } },
    status: { desiredReplicas: 4, lastScaleTime: '2026-05-02T10:00:00Z' },
  };
  await registry.create(resources.horizontalPodAutoscalers, 'default', autoscaler, admin);
  await registry.replace(resources.horizontalPodAutoscalers, name, 'status', autoscaler, controller);
  await apply(withoutReplicas);
  expect(at(await read(), 'spec', 'replicas')).toBe(left);
});
