import type { ApiError } from '@berth/api';
import { prefixRange } from '@berth/store';
import { realWorld } from '@berth/world';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { PlainObjects } from '../../../test/support/registry/plain-objects.ts';
import {
  admin,
  at,
  configMap,
  type Fixture,
  newest,
  openTestRegistry,
  pod,
  rejectionOf,
} from '../../../test/support/registry/registry-fixture.ts';
import { createRegistry } from '../src/index.ts';

let engine: Fixture;
beforeEach(async () => {
  engine = await openTestRegistry();
});
afterEach(() => engine[Symbol.asyncDispose]());

const create = (resource: string, object: object) => engine.registry.create(resource, 'default', object, admin);
const specWithResources = (resources: object) => ({ containers: [{ name: 'c', image: 'web:1', resources }] });

const sized = (storage: string) => ({ resources: { requests: { storage } } });

/** Creates a bound, expandable claim. Returns a function that updates its size. */
async function boundClaim(storage: string): Promise<(storage: string) => Promise<unknown>> {
  const { registry } = engine;
  const storageClass = { metadata: { name: 'growing' }, provisioner: 'example.com/disk', allowVolumeExpansion: true };
  await registry.create('storageclasses.storage.k8s.io', undefined, storageClass, admin);
  const spec = { accessModes: ['ReadWriteOnce'], storageClassName: 'growing', volumeName: 'v' };
  const ref = { resource: 'persistentvolumeclaims', namespace: 'default', name: 'data' };
  await create(ref.resource, { metadata: { name: 'data' }, spec: { ...spec, ...sized(storage) } });
  await registry.modify(ref, 'status', (now) => ({ ...now, status: { phase: 'Bound' } }), admin);
  return (asked) => {
    const metadata = { labels: { asked } };
    return registry.modify(
      ref,
      'object',
      (now) => ({ ...now, metadata: { ...now.metadata, ...metadata }, spec: { ...spec, ...sized(asked) } }),
      admin,
    );
  };
}

describe('LimitRanges', () => {
  const limits = (...items: readonly object[]) =>
    create('limitranges', { metadata: { name: 'bounds' }, spec: { limits: items } });

  test('apply defaults to containers and record them in an annotation', async () => {
    await limits({
      type: 'Container',
      default: { cpu: '500m' },
      defaultRequest: { cpu: '100m' },
      max: { memory: '1Gi' },
    });
    const made = await create('pods', pod('plain'));
    expect(at(made, 'spec', 'containers')).toMatchObject([
      { resources: { limits: { cpu: '500m', memory: '1Gi' }, requests: { cpu: '100m', memory: '1Gi' } } },
    ]);
    expect(at(made, 'metadata', 'annotations')).toEqual({
      'kubernetes.io/limit-ranger':
        'LimitRanger plugin set: cpu, memory request for container c; cpu, memory limit for container c',
    });
    expect(at(made, 'status', 'qosClass')).toBe('Burstable');
    const own = await create('pods', pod('own', specWithResources({ limits: { cpu: '200m', memory: '64Mi' } })));
    expect(at(own, 'spec', 'containers')).toMatchObject([{ resources: { requests: { cpu: '200m', memory: '64Mi' } } }]);
    expect(at(own, 'metadata', 'annotations')).toBeUndefined();
  });

  test.each<[title: string, item: object, resources: object, why: string]>([
    [
      'too much',
      { type: 'Container', max: { cpu: '1' } },
      { limits: { cpu: '2' } },
      'maximum cpu usage per Container is 1, but limit is 2',
    ],
    [
      'too little',
      { type: 'Container', min: { memory: '64Mi' } },
      { requests: { memory: '1Mi' } },
      'minimum memory usage per Container is 64Mi, but request is 1Mi',
    ],
    [
      'no limit where the LimitRange requires one',
      { type: 'Pod', max: { cpu: '1' } },
      {},
      'maximum cpu usage per Pod is 1.  No limit is specified',
    ],
    [
      'a limit far above the request',
      { type: 'Container', maxLimitRequestRatio: { cpu: '2' } },
      { limits: { cpu: '3' }, requests: { cpu: '1' } },
      'cpu max limit to request ratio per Container is 2, but provided ratio is 3.000000',
    ],
  ])('deny a pod that requests %s', async (_title, item, resources, why) => {
    await limits(item);
    expect(await rejectionOf(create('pods', pod('web', specWithResources(resources))))).toEqual({
      code: 403,
      reason: 'Forbidden',
      message: `pods "web" is forbidden: ${why}`,
    });
  });

  test('apply to init containers', async () => {
    await limits({ type: 'Container', max: { cpu: '1' } });
    const initContainers = [{ name: 'prepare', image: 'web:1', resources: { limits: { cpu: '2' } } }];
    await expect(create('pods', pod('web', { initContainers }))).rejects.toThrow('is 1, but limit is 2');
  });

  test('apply to claim expansion, but not to an unchanged claim that predates them', async () => {
    const ask = await boundClaim('3Gi');
    await limits({ type: 'PersistentVolumeClaim', max: { storage: '2Gi' } });
    await ask('3Gi');
    await expect(ask('4Gi')).rejects.toThrow(
      'maximum storage usage per PersistentVolumeClaim is 2Gi, but request is 4Gi',
    );
  });
});

describe('a quota', () => {
  const quota = (hard: object, spec: object = {}) =>
    create('resourcequotas', { metadata: { name: 'team' }, spec: { hard, ...spec } });
  const selecting = (scopeName: string, operator: string, ...values: readonly string[]) => ({
    scopeSelector: { matchExpressions: [{ scopeName, operator, values }] },
  });
  const used = async () =>
    at(
      await engine.registry.get({ resource: 'resourcequotas', namespace: 'default', name: 'team' }, newest),
      'status',
      'used',
    );

  test('is never exceeded by concurrent writes', async () => {
    await create('configmaps', configMap('before'));
    await quota({ 'count/configmaps': '10' });
    const names = Array.from({ length: 30 }, (_, index) => `c-${index}`);
    const outcomes = await Promise.allSettled(names.map((name) => create('configmaps', configMap(name))));
    expect(outcomes.filter(({ status }) => status === 'fulfilled')).toHaveLength(9);
    const reasons = outcomes.flatMap((one) => (one.status === 'rejected' ? [(one.reason as ApiError).reason] : []));
    expect(new Set(reasons)).toEqual(new Set(['Forbidden']));
    expect(await used()).toEqual({ 'count/configmaps': '10' });
  });

  test('allows pipelined writes and counts only those that are committed', async () => {
    await quota({ 'count/configmaps': '10' });
    const { store } = engine;
    const txn = store.txn.bind(store);
    const threeSent = Promise.withResolvers<void>();
    let sent = 0;
    vi.spyOn(store, 'txn').mockImplementation(async (request) => {
      const answer = txn(request);
      sent += 1;
      if (sent === 3) threeSent.resolve();
      await threeSent.promise;
      return await answer;
    });
    const names = ['a', 'a', 'b', 'c'];
    const outcomes = await Promise.allSettled(names.map((name) => create('configmaps', configMap(name))));
    expect(outcomes.filter(({ status }) => status === 'fulfilled')).toHaveLength(3);
    expect(await used()).toEqual({ 'count/configmaps': '3' });
  });

  test('counts an object that another server created with the name of a pending write', async () => {
    await quota({ 'requests.cpu': '1' });
    const { store } = engine;
    const other = new PlainObjects(createRegistry({ store, world: realWorld, admission: [] }));
    const withCpu = (name: string, cpu: string) => pod(name, specWithResources({ requests: { cpu } }));
    const txn = store.txn.bind(store);
    const otherIsDone = Promise.withResolvers<void>();
    const late: typeof txn = (request) => otherIsDone.promise.then(() => txn(request));
    const sent = vi.spyOn(store, 'txn').mockImplementationOnce(late).mockImplementationOnce(late);
    const ours = Promise.allSettled([create('pods', withCpu('a', '100m')), create('pods', withCpu('b', '500m'))]);
    await expect.poll(() => sent.mock.calls.length).toBe(2);
    await other.create('pods', 'default', withCpu('a', '900m'), admin);
    otherIsDone.resolve();
    expect(await ours).toMatchObject([{ reason: { reason: 'AlreadyExists' } }, { reason: { reason: 'Forbidden' } }]);
    expect(await used()).toEqual({ 'requests.cpu': '900m' });
  });

  test('keeps one internal key in the store, which is deleted with the quota', async () => {
    const ownKeys = async () => (await engine.store.range({ ...prefixRange('/berth/'), consistency: newest })).count;
    await quota({ configmaps: '10' });
    for (const name of ['a', 'b', 'c', 'd']) await create('configmaps', configMap(name));
    expect(await ownKeys()).toBe(1);
    await engine.registry.delete({ resource: 'resourcequotas', namespace: 'default', name: 'team' }, {}, admin);
    expect(await ownKeys()).toBe(0);
  });

  test('reports the requested, used and allowed amounts', async () => {
    await quota({ pods: '5', 'requests.cpu': '1' });
    await create('pods', pod('a', specWithResources({ requests: { cpu: '700m' } })));
    expect(await rejectionOf(create('pods', pod('b', specWithResources({ requests: { cpu: '400m' } }))))).toEqual({
      code: 403,
      reason: 'Forbidden',
      message:
        'pods "b" is forbidden: exceeded quota: team, requested: requests.cpu=400m, used: requests.cpu=700m, limited: requests.cpu=1',
    });
    expect(await rejectionOf(create('pods', pod('c')))).toMatchObject({
      message: 'pods "c" is forbidden: failed quota: team: must specify requests.cpu for: c',
    });
    expect(await used()).toEqual({ pods: '1', 'requests.cpu': '700m' });
  });

  test('with scopes applies only to matching pods', async () => {
    await quota({ pods: '0' }, { scopes: ['BestEffort'] });
    await create('pods', pod('asks', specWithResources({ requests: { cpu: '1m' } })));
    expect(await rejectionOf(create('pods', pod('asks-nothing')))).toMatchObject({ code: 403 });
  });

  test('counts a pod that enters its scope when it gets a deadline', async () => {
    await quota({ pods: '1' }, { scopes: ['Terminating'] });
    const end = async (name: string) => {
      const made = await create('pods', pod(name));
      const ending = { ...made, spec: { ...(made['spec'] as object), activeDeadlineSeconds: 60 } };
      return await engine.registry.update({ resource: 'pods', namespace: 'default', name }, ending, admin);
    };
    await end('first');
    expect(await rejectionOf(end('second'))).toMatchObject({ message: expect.stringContaining('used: pods=1') });
  });

  test('with the scope VolumeAttributesClass applies to the claims of these classes', async () => {
    await quota({ 'requests.storage': '1Gi' }, selecting('VolumeAttributesClass', 'In', 'fast'));
    const claim = (name: string) =>
      create('persistentvolumeclaims', {
        metadata: { name },
        spec: {
          accessModes: ['ReadWriteOnce'],
          resources: { requests: { storage: '2Gi' } },
          volumeAttributesClassName: name,
        },
      });
    await claim('slow');
    expect(await rejectionOf(claim('fast'))).toMatchObject({ code: 403 });
  });

  test.each<[hard: object, spec: object, why: string]>([
    [{ 'request.cpu': '1' }, {}, 'spec.hard[request.cpu]: Invalid value: "request.cpu": must be a standard resource'],
    [{ pods: '1' }, { scopes: ['Besteffort'] }, 'spec.scopes[0]: Unsupported value: "Besteffort"'],
    [{ pods: '1' }, { scopes: ['BestEffort', 'NotBestEffort'] }, 'conflicting scopes'],
    [{ secrets: '1' }, { scopes: ['Terminating'] }, 'unsupported scope applied to resource secrets'],
    [{ cpu: '1' }, { scopes: ['BestEffort'] }, 'unsupported scope applied to resource cpu'],
    [
      { pods: '1' },
      selecting('Terminating', 'DoesNotExist'),
      'operator: Invalid value: "DoesNotExist": must be Exists',
    ],
    [{ pods: '1' }, selecting('PriorityClass', 'In'), 'matchExpressions[0].values: Required value'],
    [{ pods: '1' }, selecting('PriorityClass', 'Exists', 'high'), 'matchExpressions[0].values: Forbidden'],
  ])('of %j with %j is rejected because it would have no effect', async (hard, spec, why) => {
    expect(await rejectionOf(quota(hard, spec))).toMatchObject({ code: 422, message: expect.stringContaining(why) });
  });

  test('with two scopes applies to pods that match both', async () => {
    await quota({ pods: '0' }, { scopes: ['BestEffort', 'Terminating'] });
    const made = await Promise.allSettled([
      create('pods', pod('lasting')),
      create('pods', pod('asking', { ...specWithResources({ requests: { cpu: '1m' } }), activeDeadlineSeconds: 60 })),
      create('pods', pod('both', { activeDeadlineSeconds: 60 })),
    ]);
    expect(made.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'rejected']);
  });

  test('counts only the added size of an expanded claim', async () => {
    await quota({ 'requests.storage': '3Gi' });
    const ask = await boundClaim('2Gi');
    await expect(ask('3Gi')).resolves.toBeDefined();
    await expect(ask('4Gi')).rejects.toThrow('requested: requests.storage=1Gi, used: requests.storage=3Gi');
  });

  test('counts the usage that a Service update adds', async () => {
    await quota({ 'services.nodeports': '1' });
    const spec = {
      ports: [
        { name: 'a', port: 80 },
        { name: 'b', port: 81 },
      ],
    };
    const made = await create('services', { metadata: { name: 'web' }, spec });
    const opened = { ...made, spec: { ...(made['spec'] as object), type: 'NodePort' } };
    const ref = { resource: 'services', namespace: 'default', name: 'web' };
    expect(await rejectionOf(engine.registry.update(ref, opened, admin))).toMatchObject({
      message: expect.stringContaining('requested: services.nodeports=2, used: services.nodeports=0, limited'),
    });
  });

  test('is not touched by a dry run', async () => {
    await quota({ pods: '1' });
    await engine.registry.create('pods', 'default', pod('a'), { ...admin, dryRun: true });
    expect(await used()).toBeUndefined();
    await create('pods', pod('a'));
  });
});
