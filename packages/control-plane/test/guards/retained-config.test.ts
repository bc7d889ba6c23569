import { resources } from '@berth/api';
import {
  isRetainedFor,
  originalName,
  resolveConfig,
  restoreRevisionsAnnotation,
  retainedName,
} from '@berth/api/rollout';
import { afterEach, expect, test } from 'vitest';
import {
  admin,
  at,
  type Fixture,
  newest,
  openTestRegistry,
} from '../../../../test/support/registry/registry-fixture.ts';
import type { Now, View } from '../../../controllers/src/controller.ts';
import { retainedConfigController } from '../../../controllers/src/retained-config.ts';
import { NodeAssignment } from '../../src/gateway/node-assignment.ts';

let fixture: Fixture;
afterEach(() => fixture[Symbol.asyncDispose]());

const copyName = retainedName('v1');
const data = { key: btoa('value') };
const proven = { 'berth.dev/proven': 'true' };
const ref = (resource: string, name: string) => ({ resource, name, namespace: 'shop' });
const create = (resource: string, body: object) => fixture.registry.create(resource, 'shop', body, admin);
const remove = (resource: string, name: string) =>
  fixture.registry.delete(ref(resource, name), { gracePeriodSeconds: 0 }, admin);
const listed = async (resource: string) => (await fixture.registry.list(resource, 'shop', newest)).items;
const synced = () => fixture.cache.waitFor(fixture.store.status().revision);

function template(version: string, name = version) {
  const envFrom = [{ secretRef: { name } }, { secretRef: { name: 'optional', optional: true } }];
  const spec = {
    serviceAccountName: name,
    imagePullSecrets: [{ name: 'pull' }],
    containers: [{ name: 'web', image: version, envFrom }],
  };
  return { metadata: { labels: { app: 'web' } }, spec };
}

/** A workload whose revision v1 is proven, and whose spec has v2. */
async function rollingOut({ kind = 'Deployment', rollback = 'true', secretOfV2 = 'v2' } = {}) {
  fixture = await openTestRegistry();
  await fixture.registry.create('namespaces', undefined, { metadata: { name: 'shop' } }, admin);
  const selector = { matchLabels: { app: 'web' } };
  const { metadata } = await create(`${kind.toLowerCase()}s.apps`, {
    metadata: { name: 'web', annotations: { 'berth.dev/auto-rollback': rollback } },
    spec: { selector, template: template('v2', secretOfV2) },
  });
  const owner = { apiVersion: 'apps/v1', kind, name: 'web', uid: metadata.uid, controller: true };
  const addRevision = (
    version: string,
    annotations: object,
    secret = version,
    pods: object = template(version, secret),
  ) => {
    const own = { name: `web-${version}`, annotations, ownerReferences: [owner] };
    const spec = { selector, template: pods };
    return kind === 'Deployment'
      ? create('replicasets.apps', { metadata: own, spec })
      : create('controllerrevisions.apps', { metadata: own, revision: 1, data: { spec } });
  };
  const addPod = (version: string, volumes: object[] = []) =>
    create('pods', {
      metadata: {
        name: version,
        labels: { 'controller-revision-hash': kind === 'DaemonSet' ? version : `web-${version}` },
        ownerReferences: [
          { ...owner, kind: 'Other', uid: 'other', controller: false },
          kind === 'Deployment' ? { ...owner, kind: 'ReplicaSet', name: `web-${version}` } : owner,
        ],
      },
      spec: { ...template('v1').spec, nodeName: 'n1', volumes },
    });
  await addRevision('v1', proven);
  await create('secrets', { metadata: { name: 'v1', labels: { tool: 'flux' }, annotations: { tool: 'helm' } }, data });
  await create('serviceaccounts', {
    metadata: { name: 'v1', annotations: { 'kubernetes.io/enforce-mountable-secrets': 'false' } },
  });
  return { addPod, addRevision };
}

async function plannedWrites(resource = 'secrets') {
  await synced();
  return retainedConfigController.reconcile(fixture.cache as unknown as View, `${resource} shop/${copyName}`, {} as Now)
    .writes;
}

test.each(['Deployment', 'StatefulSet', 'DaemonSet'])(
  'a node gets a deleted Secret only for the good revision of a %s',
  async (kind) => {
    const { addPod } = await rollingOut({ kind });
    await Promise.all([addPod('v1'), addPod('other')]);
    expect(await remove('secrets', 'v1')).toBeUndefined();
    expect(JSON.stringify(await listed('secrets'))).not.toContain('tool');
    expect(await plannedWrites()).toEqual([]);
    const assignment = new NodeAssignment('n1', fixture.cache);
    const secretsFor = (pod: string) =>
      assignment
        .pod(`shop/${pod}`)
        .flatMap((each) =>
          each.$case === 'config' && each.value.kind === 'Secret' ? JSON.parse(String(each.value.object)) : [],
        );
    expect([secretsFor('other'), secretsFor('v1')]).toMatchObject([[], [{ metadata: { name: 'v1' }, data }]]);
    await remove('pods', 'v1');
    await synced();
    expect(assignment.pod('shop/v1')).toContainEqual({
      $case: 'configGone',
      value: { kind: 'Secret', namespace: 'shop', name: 'v1' },
    });
    await remove('secrets', copyName);
    expect(await listed('secrets')).toEqual([]);
  },
);

test('a claim with the name and annotations of a copy does not stand for a missing claim', async () => {
  const { addPod } = await rollingOut();
  await addPod('v1', [{ name: 'data', persistentVolumeClaim: { claimName: 'v1' } }]);
  await remove('secrets', 'v1');
  const [copy] = await listed('secrets');
  await create('persistentvolumeclaims', {
    metadata: { name: copyName, annotations: copy?.metadata.annotations },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  });
  await synced();
  const messages = new NodeAssignment('n1', fixture.cache).pod('shop/v1');
  const kinds = messages.flatMap((each) => (each.$case === 'config' ? each.value.kind : []));
  expect(kinds).toContain('Secret');
  expect(kinds).not.toContain('PersistentVolumeClaim');
});

test.each([
  ['secrets', 'pull', {}, true],
  ['secrets', 'optional', {}, false],
  ['configmaps', 'v1', {}, false],
  ['secrets', 'pull', { type: 'kubernetes.io/service-account-token' }, false],
])('%s/%s %j, deleted through a finalizer, is copied: %s', async (resource, name, fields, isCopied) => {
  await rollingOut();
  const annotations = { 'kubernetes.io/service-account.name': 'v1' };
  await create(resource, { metadata: { name, annotations, finalizers: ['example.com/hold'] }, ...fields });
  const held = await remove(resource, name);
  await fixture.registry.update(
    ref(resource, name),
    { ...held, metadata: { ...held?.metadata, finalizers: [] } },
    admin,
  );
  expect((await listed(resource)).some(({ metadata }) => metadata.name === retainedName(name))).toBe(isCopied);
});

test.each<[string, string, () => unknown]>([
  ['without automatic rollback', 'false', () => undefined],
  [
    'in a terminating namespace',
    'true',
    () => fixture.registry.typed.delete(resources.namespaces, { name: 'shop' }, {}, admin),
  ],
  [
    'for a terminating workload',
    'true',
    () => fixture.registry.delete(ref('deployments.apps', 'web'), { propagation: 'Foreground' }, admin),
  ],
  ['over another object', 'true', () => create('secrets', { metadata: { name: copyName } })],
])('no copy is written %s', async (_case, rollback, prepare) => {
  const { addRevision } = await rollingOut({ rollback, secretOfV2: 'v1' });
  await addRevision('v2', {}, 'v1');
  await prepare();
  await remove('secrets', 'v1');
  expect([(await listed('secrets')).filter((each) => each['data']), await plannedWrites()]).toEqual([[], []]);
});

test.each([
  ['v2', proven, [{ kind: 'delete' }]],
  ['v2', {}, []],
  ['v1', {}, []],
  ['v1', proven, [{ kind: 'update', object: { metadata: { ownerReferences: [{ name: 'web-v2' }] } } }]],
])('a later revision with the Secret %s and %j leads to %j', async (secretOfV2, annotations, writes) => {
  const { addRevision } = await rollingOut({ secretOfV2 });
  await remove('secrets', 'v1');
  await addRevision('v2', annotations, secretOfV2);
  expect(await plannedWrites()).toMatchObject(writes);
});

test('a copy waits for the restore of its revision, and yields to a new original', async () => {
  await rollingOut();
  await remove('secrets', 'v1');
  await create('secrets', { metadata: { name: 'v1' }, data: { later: '' } });
  expect(await plannedWrites()).toMatchObject([{ kind: 'delete' }]);
  await remove('secrets', 'v1');
  await remove('replicasets.apps', 'web-v1');
  expect([await listed('secrets'), await plannedWrites()]).toMatchObject([[{ data: { later: '' } }], []]);
});

test('after its account is deleted, only the good revision starts pods, and under another name', async () => {
  const { addPod } = await rollingOut();
  await remove('serviceaccounts', 'v1');
  expect(JSON.stringify(await listed('serviceaccounts'))).toContain('enforce-mountable-secrets');
  await expect(addPod('other')).rejects.toThrow('serviceaccount "v1" not found');
  expect((await addPod('v1'))['spec']).toMatchObject({ serviceAccountName: copyName });
  await create('serviceaccounts', { metadata: { name: 'v1' } });
  await addPod('other');
  expect(await plannedWrites('serviceaccounts')).toEqual([]);
  await remove('pods', 'v1');
  expect(await plannedWrites('serviceaccounts')).toMatchObject([{ kind: 'delete' }]);
});

test.each(['Deployment', 'StatefulSet', 'DaemonSet'])(
  'the stable and the new revision of a %s share a copy',
  async (kind) => {
    const { addPod, addRevision } = await rollingOut({ kind, secretOfV2: 'v1' });
    const [workload] = await listed(`${kind.toLowerCase()}s.apps`);
    await addRevision('v2', {}, 'v1', at(workload, 'spec', 'template') as object);
    await Promise.all([remove('secrets', 'v1'), remove('serviceaccounts', 'v1')]);
    const pod = await addPod('v2');
    expect([(await listed('secrets')).map((copy) => isRetainedFor(copy, pod)), await plannedWrites()]).toEqual([
      [true],
      [],
    ]);
    await remove(kind === 'Deployment' ? 'replicasets.apps' : 'controllerrevisions.apps', 'web-v1');
    expect(await plannedWrites()).toMatchObject([{ kind: 'update' }]);
    const original = await create('secrets', {
      metadata: { name: 'v1', annotations: { 'berth.dev/copy-of': 'other' } },
    });
    expect(originalName(original)).toBeUndefined();
    expect(
      resolveConfig(
        'v1',
        () => original,
        () => [],
      ),
    ).toBe(original);
    expect(await plannedWrites()).toMatchObject([{ kind: 'delete' }]);
  },
);

test('the restart of the stable revision after a rollback gets its copy', async () => {
  const { addRevision } = await rollingOut();
  await remove('secrets', 'v1');
  const [[workload], [stable]] = [await listed('deployments.apps'), await listed('replicasets.apps')];
  const annotations = {
    ...workload?.metadata.annotations,
    'berth.dev/follow-config': 'true',
    'berth.dev/stable-config-hash': 'a',
  };
  await fixture.registry.update(
    ref('deployments.apps', 'web'),
    { ...workload, metadata: { name: 'web', annotations } },
    admin,
  );
  await addRevision('v2', { 'berth.dev/undone': 'Crashed: revision 2' });
  const metadata = { labels: { app: 'web' }, annotations: { 'berth.dev/config-hash': 'a' } };
  await addRevision('v3', {}, 'v1', { metadata, spec: at(stable, 'spec', 'template', 'spec') });
  expect(await plannedWrites()).toMatchObject([
    { object: { metadata: { ownerReferences: [{ name: 'web-v1' }, { name: 'web-v3' }] } } },
  ]);
});

test('a copy stays while the revisions of its workload are being restored', async () => {
  await rollingOut();
  const spec = { selector: { matchLabels: { app: 'web' } }, template: template('v1') };
  const other = await create('deployments.apps', {
    metadata: { name: 'worker', annotations: { 'berth.dev/auto-rollback': 'true' } },
    spec,
  });
  const ownerReferences = [
    { apiVersion: 'apps/v1', kind: 'Deployment', name: 'worker', uid: other.metadata.uid, controller: true },
  ];
  await create('replicasets.apps', { metadata: { name: 'worker-v1', ownerReferences }, spec });
  await remove('secrets', 'v1');
  const [workload] = await listed('deployments.apps');
  const metadata = { name: 'web', annotations: { [restoreRevisionsAnnotation]: 'true' } };
  await fixture.registry.update(ref('deployments.apps', 'web'), { ...workload, metadata }, admin);
  expect(await plannedWrites()).toEqual([]);
});

test.each([
  ['configmaps', 'settings', true],
  ['configmaps', 'kube-root-ca.crt', false],
  ['serviceaccounts', 'default', false],
])('with only a canary, %s/%s is copied: %s', async (resource, name, isCopied) => {
  const { addRevision } = await rollingOut();
  const [workload] = await listed('deployments.apps');
  const metadata = { name: 'web', annotations: { 'berth.dev/canary': '5%:manual' } };
  await fixture.registry.update(ref('deployments.apps', 'web'), { ...workload, metadata }, admin);
  await remove('replicasets.apps', 'web-v1');
  const pods = template('v1', 'default');
  await addRevision('v1', proven, 'v1', {
    ...pods,
    spec: { ...pods.spec, volumes: [{ name: 'a', configMap: { name } }] },
  });
  if (!(await listed(resource)).some((each) => each.metadata.name === name))
    await create(resource, { metadata: { name } });
  await remove(resource, name);
  expect((await listed(resource)).some((each) => originalName(each) === name)).toBe(isCopied);
});

test('an unproven revision of a StatefulSet gets a copy if its pod is ready', async () => {
  const { addPod, addRevision } = await rollingOut({ kind: 'StatefulSet' });
  await remove('controllerrevisions.apps', 'web-v1');
  await addRevision('v1', {});
  const pod = { ...(await addPod('v1')), status: { conditions: [{ type: 'Ready', status: 'True' }] } };
  await fixture.registry.typed.replace(resources.pods, ref('pods', 'v1'), 'status', pod, admin);
  await remove('secrets', 'v1');
  expect((await listed('secrets')).map(originalName)).toEqual(['v1']);
});
