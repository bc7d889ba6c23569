import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import {
  addNode,
  admin,
  at,
  configMap,
  type Fixture,
  newest,
  openTestRegistry,
  pod,
  rejectionOf,
} from '../../../test/support/registry/registry-fixture.ts';

let engine: Fixture;
beforeEach(async () => {
  engine = await openTestRegistry();
});
afterEach(() => engine[Symbol.asyncDispose]());

describe('a namespace', () => {
  const ref = { resource: 'namespaces', name: 'shop' };
  const create = () => engine.registry.create('namespaces', undefined, { metadata: { name: 'shop' } }, admin);
  const finalize = (object: object, finalizers: readonly string[]) =>
    engine.registry.typed.finalizeNamespace('shop', { ...object, spec: { finalizers } }, admin);

  test('is active from the start and kept by its finalizer when it is deleted', async () => {
    const made = await create();
    expect(at(made, 'status', 'phase')).toBe('Active');
    expect(at(made, 'spec', 'finalizers')).toEqual(['kubernetes']);
    const marked = await engine.registry.delete(ref, {}, admin);
    expect(at(marked, 'status', 'phase')).toBe('Terminating');
    expect(marked?.metadata.deletionTimestamp).toBe('2026-05-02T10:00:00Z');
    expect(await engine.registry.delete(ref, {}, admin)).toEqual(marked);
  });

  test.each(['default', 'kube-system', 'kube-public'])('named %s cannot be deleted', async (name) => {
    if (name !== 'default') await engine.registry.create('namespaces', undefined, { metadata: { name } }, admin);
    expect(await rejectionOf(engine.registry.delete({ resource: 'namespaces', name }, {}, admin))).toEqual({
      code: 403,
      reason: 'Forbidden',
      message: `namespaces "${name}" is forbidden: this namespace may not be deleted`,
    });
  });

  test('that is terminating rejects new objects but allows deletions', async () => {
    await create();
    await engine.registry.create('configmaps', 'shop', configMap('old'), admin);
    await engine.registry.delete(ref, {}, admin);
    expect(await rejectionOf(engine.registry.create('configmaps', 'shop', configMap('new'), admin))).toEqual({
      code: 403,
      reason: 'Forbidden',
      message:
        'configmaps "new" is forbidden: unable to create new content in namespace shop because it is being terminated',
    });
    const old = { resource: 'configmaps', namespace: 'shop', name: 'old' };
    await engine.registry.update(old, configMap('old', { still: 'changeable' }), admin);
    expect(await engine.registry.delete(old, {}, admin)).toBeUndefined();
  });

  test('is deleted when its last finalizer is removed', async () => {
    await create();
    const marked = await engine.registry.delete(ref, {}, admin);
    const other = await finalize(marked ?? {}, ['example.com/mine']);
    expect(other.kind).toBe('stored');
    const { registry } = engine;
    const current = await registry.get(ref, newest);
    expect(at(current, 'spec', 'finalizers')).toEqual(['example.com/mine']);
    expect((await finalize(current, [])).kind).toBe('deleted');
    expect(await rejectionOf(registry.get(ref, newest))).toMatchObject({ code: 404 });
  });

  test('that is active is not deleted by finalizing it, and a repetition writes nothing', async () => {
    await finalize(await create(), []);
    const finalized = await engine.registry.get(ref, newest);
    await finalize(finalized, []);
    expect(await engine.registry.get(ref, newest)).toEqual(finalized);
  });

  test('is kept by a finalizer in its metadata', async () => {
    const metadata = { name: 'shop', finalizers: ['example.com/hold'] };
    await engine.registry.create('namespaces', undefined, { metadata }, admin);
    expect((await finalize((await engine.registry.delete(ref, {}, admin)) ?? {}, [])).kind).toBe('stored');
  });

  test('that does not exist accepts no object and cannot be finalized', async () => {
    expect(await rejectionOf(engine.registry.create('configmaps', 'shop', configMap('a'), admin))).toMatchObject({
      code: 404,
    });
    expect(await rejectionOf(finalize({ metadata: { name: 'shop' } }, []))).toMatchObject({ code: 404 });
  });

  test('gets a new version only with a quota, so that lagging servers admit their writes again', async () => {
    const made = await create();
    const version = async () => (await engine.registry.get(ref, newest)).metadata.resourceVersion;
    await engine.registry.create('configmaps', 'shop', configMap('a'), admin);
    expect(await version()).toBe(made.metadata.resourceVersion);
    await engine.registry.create('resourcequotas', 'shop', { metadata: { name: 'a' }, spec: {} }, admin);
    expect(await version()).not.toBe(made.metadata.resourceVersion);
  });

  test('is the only kind whose name default prevents a deletion', async () => {
    await engine.registry.create('nodes', undefined, { metadata: { name: 'default' }, spec: {} }, admin);
    expect(await engine.registry.delete({ resource: 'nodes', name: 'default' }, {}, admin)).toBeUndefined();
  });

  test('keeps its finalizers through ordinary updates', async () => {
    const made = await create();
    const updated = await engine.registry.update(ref, { ...made, spec: { finalizers: [] } }, admin);
    expect(at(updated, 'spec', 'finalizers')).toEqual(['kubernetes']);
  });

  test('finalizing an old version is a conflict', async () => {
    const made = await create();
    await engine.registry.delete(ref, {}, admin);
    expect(await rejectionOf(finalize(made, []))).toMatchObject({ code: 409 });
  });

  test('accepts no object that is created concurrently with its deletion', async () => {
    await create();
    const names = Array.from({ length: 40 }, (_, index) => `c-${index}`);
    const creations = names.map((name) => engine.registry.create('configmaps', 'shop', configMap(name), admin));
    const deletion = engine.registry.delete(ref, {}, admin);
    const outcomes = await Promise.allSettled([...creations]);
    const marked = await deletion;
    const { items } = await engine.registry.list('configmaps', 'shop', newest);
    expect(items).toHaveLength(outcomes.filter((outcome) => outcome.status === 'fulfilled').length);
    for (const item of items)
      expect(Number(item.metadata.resourceVersion)).toBeLessThan(Number(marked?.metadata.resourceVersion));
  });
});

describe('a node', () => {
  const create = (name: string, spec: object = {}) =>
    engine.registry.create('nodes', undefined, { metadata: { name }, spec }, admin);

  test('gets the lowest free pod CIDR and releases it when it is deleted', async () => {
    expect(at(await create('n1'), 'spec', 'podCIDR')).toBe('10.244.0.0/24');
    expect(at(await create('n2'), 'spec', 'podCIDRs')).toEqual(['10.244.1.0/24']);
    await engine.registry.delete({ resource: 'nodes', name: 'n1' }, {}, admin);
    expect(at(await create('n3'), 'spec', 'podCIDR')).toBe('10.244.0.0/24');
  });

  test('gets a unique pod CIDR when many are created concurrently', async () => {
    const made = await Promise.all(Array.from({ length: 100 }, (_, index) => create(`n${index}`)));
    expect(new Set(made.map((one) => at(one, 'spec', 'podCIDR'))).size).toBe(100);
  });

  test('can request a pod CIDR that is free', async () => {
    expect(at(await create('n1', { podCIDR: '10.244.7.0/24' }), 'spec', 'podCIDR')).toBe('10.244.7.0/24');
    expect(await rejectionOf(create('n2', { podCIDR: '10.244.7.0/24' }))).toMatchObject({
      code: 422,
      message: 'Node "n2" is invalid: spec.podCIDR: Invalid value: "10.244.7.0/24": is already allocated',
    });
  });

  test('keeps its pod CIDR through updates', async () => {
    const made = await create('n1');
    const cordoned = await engine.registry.update(
      { resource: 'nodes', name: 'n1' },
      { metadata: { name: 'n1' }, spec: { unschedulable: true } },
      admin,
    );
    expect(at(cordoned, 'spec', 'podCIDR')).toBe(at(made, 'spec', 'podCIDR'));
  });
});

describe('a pod', () => {
  const create = (name: string, spec: object = {}, metadata: object = {}) =>
    engine.registry.create('pods', 'default', pod(name, spec, metadata), admin);
  const ref = (name: string) => ({ resource: 'pods', namespace: 'default', name });

  test('runs as the default account with priority 0 and waits for a node', async () => {
    const made = await create('web');
    expect(made['spec']).toMatchObject({
      serviceAccountName: 'default',
      priority: 0,
      schedulerName: 'default-scheduler',
    });
    expect(made['status']).toMatchObject({ phase: 'Pending', qosClass: 'BestEffort' });
  });

  test.each([
    [
      { serviceAccountName: 'robot' },
      'pods "web" is forbidden: error looking up service account default/robot: serviceaccount "robot" not found',
    ],
    [{ priorityClassName: 'high' }, 'pods "web" is forbidden: no PriorityClass with name high was found'],
  ])('with %o is rejected', async (spec, message) => {
    expect(await rejectionOf(create('web', spec))).toEqual({ code: 403, reason: 'Forbidden', message });
  });

  test('takes the pull secrets of its account unless it names its own', async () => {
    const account = { metadata: { name: 'robot' }, imagePullSecrets: [{ name: 'registry' }] };
    await engine.registry.create('serviceaccounts', 'default', account, admin);
    expect(at(await create('a', { serviceAccountName: 'robot' }), 'spec', 'imagePullSecrets')).toEqual([
      { name: 'registry' },
    ]);
    const own = await create('b', { serviceAccountName: 'robot', imagePullSecrets: [{ name: 'mine' }] });
    expect(at(own, 'spec', 'imagePullSecrets')).toEqual([{ name: 'mine' }]);
  });

  test.each([
    [undefined, undefined, true],
    [undefined, false, false],
    [true, false, true],
    [false, true, false],
  ])(
    'with automountServiceAccountToken %s, and %s on its account, gets a token in every container: %s',
    async (own, ofAccount, gets) => {
      const account = { metadata: { name: 'robot' }, automountServiceAccountToken: ofAccount };
      await engine.registry.create('serviceaccounts', 'default', account, admin);
      const initContainers = [{ name: 'first', image: 'web:1' }];
      const made = await create('web', {
        serviceAccountName: 'robot',
        automountServiceAccountToken: own,
        initContainers,
      });
      const mount = { mountPath: '/var/run/secrets/kubernetes.io/serviceaccount', readOnly: true };
      for (const list of ['initContainers', 'containers'])
        expect(at(made, 'spec', list, '0', 'volumeMounts') ?? []).toMatchObject(gets ? [mount] : []);
    },
  );

  test('is bound to a node once', async () => {
    const { metadata } = await create('web');
    await addNode(engine.registry);
    await engine.registry.bind('default', 'web', metadata.uid, 'n1', admin);
    const bound = await engine.registry.get(ref('web'), newest);
    expect(at(bound, 'spec', 'nodeName')).toBe('n1');
    expect(at(bound, 'status', 'conditions')).toEqual([
      { type: 'PodScheduled', status: 'True', lastTransitionTime: '2026-05-02T10:00:00Z', observedGeneration: 1 },
    ]);
    expect(await rejectionOf(engine.registry.bind('default', 'web', metadata.uid, 'n2', admin))).toEqual({
      code: 409,
      reason: 'Conflict',
      message: 'Operation cannot be fulfilled on pods/binding "web": pod web is already assigned to node "n1"',
    });
  });

  test('with a different UID is not bound', async () => {
    await create('web');
    expect(await rejectionOf(engine.registry.bind('default', 'web', 'other', 'n1', admin))).toMatchObject({
      code: 409,
    });
    expect(at(await engine.registry.get(ref('web'), newest), 'spec', 'nodeName')).toBeUndefined();
  });

  const budget = { resource: 'poddisruptionbudgets.policy', namespace: 'default', name: 'web' };

  /** Creates ready pods, and a budget in `namespace` that requires one of them to stay available. */
  async function guarded(names: readonly string[], namespace = 'default'): Promise<void> {
    await addNode(engine.registry);
    for (const name of names) {
      const made = await create(name, {}, { labels: { app: 'web' } });
      await engine.registry.bind('default', name, made.metadata.uid, 'n1', admin);
      const conditions = [{ type: 'Ready', status: 'True' }];
      const running = (now: object) => ({ ...now, status: { phase: 'Running', qosClass: 'BestEffort', conditions } });
      await engine.registry.modify(ref(name), 'status', running, admin);
    }
    const spec = { minAvailable: 1, selector: { matchLabels: { app: 'web' } } };
    await engine.registry.create(budget.resource, namespace, { metadata: { name: 'web' }, spec }, admin);
    const { length } = names;
    const counts = { disruptionsAllowed: length - 1, currentHealthy: length, desiredHealthy: 1, expectedPods: length };
    const status = { observedGeneration: 1, ...counts };
    await engine.registry.modify({ ...budget, namespace }, 'status', (now) => ({ ...now, status }), admin);
  }

  test('is evicted as long as its budget allows it', async () => {
    await guarded(['a', 'b']);
    await engine.registry.typed.evict(ref('a'), {}, admin);
    expect((await engine.registry.get(ref('a'), newest)).metadata.deletionTimestamp).toBeDefined();
    expect(at(await engine.registry.get(budget, newest), 'status')).toMatchObject({ disruptionsAllowed: 0 });
    expect(await rejectionOf(engine.registry.typed.evict(ref('b'), {}, admin))).toEqual({
      code: 429,
      reason: 'TooManyRequests',
      message: "Cannot evict pod as it would violate the pod's disruption budget.",
    });
  });

  test('counts once against its budget when evicted repeatedly, and is added to disruptedPods', async () => {
    await guarded(['a', 'b', 'c', 'd']);
    for (const name of ['a', 'a', 'b']) await engine.registry.typed.evict(ref(name), {}, admin);
    expect(at(await engine.registry.get(budget, newest), 'status')).toMatchObject({
      disruptionsAllowed: 1,
      disruptedPods: { a: '2026-05-02T10:00:00Z', b: '2026-05-02T10:00:00Z' },
    });
  });

  test.each([
    { next: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] }, outcome: 'TooManyRequests' },
    { next: { phase: 'Pending', message: 'pulling the image' }, outcome: 'evicted' },
  ])('is judged again if it changes to $next.phase during its eviction: $outcome', async ({ next, outcome }) => {
    await guarded(['a']);
    const report = (status: object) =>
      engine.registry.modify(
        ref('a'),
        'status',
        (now) => ({ ...now, status: { qosClass: 'BestEffort', ...status } }),
        admin,
      );
    await report({ phase: 'Pending' });
    const range = engine.store.range.bind(engine.store);
    vi.spyOn(engine.store, 'range').mockImplementationOnce(async (request) => {
      const response = await range(request);
      await report(next);
      return response;
    });
    const eviction = engine.registry.typed.evict(ref('a'), {}, admin);
    expect(
      await eviction.then(
        () => 'evicted',
        ({ reason }) => reason,
      ),
    ).toBe(outcome);
  });

  test('is not protected by a budget in another namespace', async () => {
    await engine.registry.create('namespaces', undefined, { metadata: { name: 'shop' } }, admin);
    await guarded(['a'], 'shop');
    await engine.registry.typed.evict(ref('a'), {}, admin);
    expect((await engine.registry.get(ref('a'), newest)).metadata.deletionTimestamp).toBeDefined();
  });
});

describe('the priority of a pod', () => {
  const priorityClass = (name: string, value: number, more: object = {}) =>
    engine.registry.create(
      'priorityclasses.scheduling.k8s.io',
      undefined,
      { metadata: { name }, value, ...more },
      admin,
    );
  const create = (spec: object, name = 'web') => engine.registry.create('pods', 'default', pod(name, spec), admin);

  test('is the value of the class that it names', async () => {
    await priorityClass('urgent', 900, { preemptionPolicy: 'Never' });
    expect(at(await create({ priorityClassName: 'urgent' }), 'spec')).toMatchObject({
      priority: 900,
      preemptionPolicy: 'Never',
    });
    expect(await rejectionOf(create({ priorityClassName: 'other' }, 'api'))).toMatchObject({ code: 403 });
  });

  test('has only one default class', async () => {
    await priorityClass('a', 50, { globalDefault: true });
    await expect(priorityClass('b', 7, { globalDefault: true })).rejects.toThrow('a is already marked as default');
    await priorityClass('d', 1);
    expect(at(await create({}), 'spec')).toMatchObject({ priority: 50, priorityClassName: 'a' });
  });

  test('comes from the default class if the pod names none', async () => {
    await priorityClass('usual', 50, { globalDefault: true });
    expect(at(await create({}), 'spec')).toMatchObject({ priority: 50, priorityClassName: 'usual' });
  });
});
