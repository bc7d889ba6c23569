import { beforeEach, describe, expect, test } from 'vitest';
import { FakeCluster, type Loose } from '../../../../test/support/controllers/fake-cluster.ts';
import { deployment, pod } from '../../../../test/support/controllers/fixtures.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { configRolloutController } from '../../src/config-rollout.ts';
import { podDependencyController } from '../../src/order/pod-dependency.ts';

let cluster: FakeCluster;
let loops: Loops;
beforeEach(() => {
  cluster = new FakeCluster();
  loops = new Loops(cluster, [configRolloutController, podDependencyController]);
});

describe('a pod that depends on others', () => {
  function gated(dependsOn: string, more: object = {}): void {
    const annotations = { 'berth.dev/depends-on': dependsOn, ...more };
    cluster.create(
      'pods',
      pod('web', { metadata: { annotations }, spec: { schedulingGates: [{ name: 'berth.dev/depends-on' }] } }),
    );
    loops.settle();
  }
  const gates = () =>
    (cluster.at('pods', 'default/web').spec as { schedulingGates?: readonly object[] }).schedulingGates;
  const waits = () => cluster.at('pods', 'default/web').status?.conditions?.map(({ message }) => message);

  test('is scheduled when they are available, and reports what it waits for until then', () => {
    gated('deployment/db, job/migrate');
    expect(waits()).toEqual(['waiting for dependencies: deployment/db does not exist; job/migrate does not exist']);
    cluster.create('deployments.apps', { ...deployment(2), metadata: { name: 'db', namespace: 'default' } });
    cluster.create('jobs.batch', { metadata: { name: 'migrate', namespace: 'default' }, spec: {} });
    cluster.editStatus('jobs.batch', 'default/migrate', { conditions: [{ type: 'Complete', status: 'True' }] });
    loops.settle();
    expect(waits()).toEqual([
      'waiting for dependencies: deployment/db has a change that its controller has not processed yet',
    ]);
    cluster.editStatus('deployments.apps', 'default/db', { observedGeneration: 1, availableReplicas: 0 });
    loops.settle();
    expect(waits()).toEqual(['waiting for dependencies: deployment/db has 0 of 2 replicas available']);
    expect(gates()).toHaveLength(1);
    cluster.editStatus('deployments.apps', 'default/db', { availableReplicas: 1 });
    loops.settle();
    expect(gates()).toEqual([]);
    expect(loops.resyncWrites()).toEqual([]);
  });

  /** A Job with one pod. Returns a function that changes the status of that pod. */
  function addJob(): (status: object) => void {
    cluster.create('jobs.batch', { metadata: { name: 'db', namespace: 'default' }, spec: {} });
    const { uid } = cluster.at('jobs.batch', 'default/db').metadata;
    const ownerReferences = [{ apiVersion: 'batch/v1', kind: 'Job', name: 'db', uid, controller: true }];
    cluster.create('pods', pod('db-1', { metadata: { ownerReferences } }));
    return (status) => {
      cluster.editStatus('pods', 'default/db-1', status);
      loops.settle();
    };
  }

  test('with the condition started, gets a node as soon as a pod of the other runs', () => {
    const report = addJob();
    gated('job/db', { 'berth.dev/depends-on-conditions': 'job/db=started' });
    expect(waits()).toEqual(['waiting for dependencies: job/db has no running pod']);
    report({ phase: 'Running' });
    expect(gates()).toEqual([]);
  });

  test('with the condition ready, does not wait for a Job to complete', () => {
    const report = addJob();
    gated('job/db', { 'berth.dev/depends-on-conditions': 'job/db=ready' });
    report({ phase: 'Running' });
    expect(gates()).toHaveLength(1);
    cluster.editStatus('jobs.batch', 'default/db', { ready: 1 });
    loops.settle();
    expect(gates()).toEqual([]);
  });

  test('waits for an optional workload until that keeps failing, and not for one that is missing', () => {
    const report = addJob();
    gated('job/db, deployment/none', { 'berth.dev/depends-on-optional': 'job/db, deployment/none' });
    expect(waits()).toEqual(['waiting for dependencies: job/db is not complete']);
    report({ containerStatuses: [{ name: 'c', restartCount: 2 }] });
    expect(gates()).toEqual([]);
  });
});

test('a dependency cycle is reported', () => {
  const annotated = (name: string) => ({ metadata: { annotations: { 'berth.dev/depends-on': `deployment/${name}` } } });
  for (const [name, other] of [
    ['a', 'b'],
    ['b', 'c'],
    ['c', 'a'],
  ] as const)
    cluster.create('deployments.apps', {
      ...deployment(1, { template: annotated(other) }),
      metadata: { name, namespace: 'default' },
      status: { observedGeneration: 1 },
    });
  const spec = { schedulingGates: [{ name: 'berth.dev/depends-on' }] };
  cluster.create('pods', pod('a-1', { ...annotated('b'), spec }));
  loops.settle();
  const cycle =
    'dependency cycle: deployment/b > deployment/c > deployment/a > deployment/b; remove one of these dependencies';
  expect(cluster.events).toMatchObject([
    { type: 'Warning', message: `waiting for dependencies: deployment/b has 0 of 1 replicas available (${cycle})` },
  ]);
});

describe('a workload that follows its configuration', () => {
  const key = 'default/web';
  const web = (): Loose => cluster.at('deployments.apps', key);
  const hash = () => web().spec.template?.metadata?.annotations?.['berth.dev/config-hash'];

  beforeEach(() => {
    const envFrom = [{ configMapRef: { name: 'settings' } }, { secretRef: { name: 'password' } }];
    const template = {
      metadata: { labels: { app: 'web' } },
      spec: { containers: [{ name: 'c', image: 'i', envFrom }] },
    };
    const { metadata, ...rest } = deployment(1, { template }) as { readonly metadata: object };
    const annotations = { 'berth.dev/follow-config': 'true' };
    cluster.create('deployments.apps', { ...rest, metadata: { ...metadata, annotations } });
    loops.settle();
    for (const [resource, name] of [
      ['configmaps', 'settings'],
      ['secrets', 'password'],
      ['configmaps', 'other'],
    ] as const)
      cluster.create(resource, { metadata: { name, namespace: 'default' }, data: { a: '1' } });
    loops.settle();
  });

  test('is rolled out when the contents change, not when it is made or when labels change', () => {
    expect(hash()).toBeUndefined();
    cluster.edit('configmaps', 'default/settings', ({ metadata }) => ({
      metadata: { ...metadata, labels: { x: 'y' } },
    }));
    cluster.edit('configmaps', 'default/other', () => ({ data: { a: '2' } }));
    loops.settle();
    expect(hash()).toBeUndefined();
    cluster.edit('secrets', 'default/password', () => ({ data: { a: '2' } }));
    loops.settle();
    const first = hash();
    expect(first).toBeDefined();
    expect(cluster.events.map(({ reason }) => reason)).toEqual(['ConfigurationChanged']);
    cluster.edit('configmaps', 'default/settings', () => ({ data: { a: '2' } }));
    loops.settle();
    expect(hash()).not.toBe(first);
    expect(loops.resyncWrites()).toEqual([]);
  });

  function refer(spec: object, envFrom: readonly object[]): void {
    const podSpec = { ...spec, containers: [{ name: 'c', image: 'i', envFrom }] };
    cluster.edit('deployments.apps', key, (old) => ({
      spec: { ...old.spec, template: { ...old.spec.template, spec: podSpec } },
    }));
    loops.settle();
  }

  test('is not rolled out a second time when its template refers to different objects', () => {
    refer({}, [{ configMapRef: { name: 'other' } }]);
    expect(hash()).toBeUndefined();
    cluster.edit('configmaps', 'default/other', () => ({ data: { a: '2' } }));
    loops.settle();
    expect(hash()).toBeDefined();
  });

  test.each([
    [{}, [{ secretRef: { name: 'none', optional: true } }]],
    [{ volumes: [{ name: 'v', secret: { secretName: 'none', optional: true } }] }, []],
    [{ imagePullSecrets: [{ name: 'none' }] }, []],
  ])('does not wait for optional references: %j %j', (spec, envFrom) => {
    refer(spec, [{ configMapRef: { name: 'settings' } }, ...envFrom]);
    cluster.edit('configmaps', 'default/settings', () => ({ data: { a: '2' } }));
    loops.settle();
    const first = hash();
    expect(first).toBeDefined();
    cluster.create('secrets', { metadata: { name: 'none', namespace: 'default' }, data: { a: '1' } });
    loops.settle();
    expect(hash()).not.toBe(first);
  });

  test('waits for a missing required object', () => {
    cluster.delete('secrets', 'default/password');
    loops.settle();
    expect(hash()).toBeUndefined();
  });
});
