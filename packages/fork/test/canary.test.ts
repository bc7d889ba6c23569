import { type Kind, resources } from '@berth/api';
import { expect, test } from 'vitest';
import { plan, stateOf, writesAtRest } from '../../../test/support/fork/forked-state.ts';
import { RollingCluster } from './rolling-cluster.ts';

const open = (steps: string, more: object = {}) =>
  RollingCluster.open({ annotations: { 'berth.dev/canary': steps, 'berth.dev/auto-rollback': '5s' }, ...more });
const publishing = { service: { publishNotReadyAddresses: true } };

test('a revision gets only the share of each step, and waiting does not use up the progress deadline', async () => {
  await using cluster = await open('5%:2m, 50%:manual', { ...publishing, spec: { progressDeadlineSeconds: 30 } });
  expect(cluster.status.phase).toBe('complete');
  const seen = cluster.recordServed();
  await cluster.release('v2', 120);
  expect(seen).toEqual(['6 v1', '6 v1, 1 v2 at 5%']);
  await cluster.pass(300);
  expect(seen.filter((text) => !text.endsWith(' 5%'))).toEqual(['6 v1', '6 v1, 3 v2 at 50%']);
  expect(cluster.status).toMatchObject({ phase: 'manual', message: expect.stringContaining('too little traffic') });
  // A new leader continues where the step is.
  expect(await writesAtRest(await stateOf(cluster.fork))).toEqual([]);
  await cluster.promote();
  await cluster.pass(60);
  expect([cluster.status.phase, cluster.served()]).toEqual(['complete', '6 v2']);
  await cluster.release('v1', 60);
  expect(cluster.served()).toBe('6 v1');
});

test('blue/green switches in one change, and no traffic returns to the old pods', async () => {
  await using cluster = await open('0%:manual, 100%:1m', publishing);
  const seen = cluster.recordServed();
  await cluster.release('v2', 60);
  expect(cluster.fork.core.cache.of(resources.endpoints).get('default/web')?.subsets?.[0]?.addresses).toHaveLength(6);
  await cluster.promote();
  await cluster.pass(30);
  expect(cluster.pods('v1')).toHaveLength(6);
  await cluster.pass(120);
  expect(seen).toEqual(['6 v1', '6 v2 at 100%', '6 v2']);
});

test.each(['50%:manual', '100%:manual'])(
  'an abort at %s returns all traffic at once, also while paused',
  async (steps) => {
    await using cluster = await open(steps, publishing);
    await cluster.release('v2', 30);
    await cluster.patch({ spec: { paused: true } });
    await cluster.pass(5);
    const seen = cluster.recordServed();
    await cluster.abort();
    await cluster.pass(0.2);
    expect(cluster.served()).toBe('6 v1');
    await cluster.patch({ spec: { paused: false } });
    await cluster.release('v2', 60);
    expect([seen.length, cluster.status.phase, cluster.pods('v2')]).toEqual([2, 'rolledBack', []]);
    await cluster.patch({ spec: { replicas: 8 } });
    await cluster.pass(30);
    expect([cluster.served(), cluster.pods('v2')]).toEqual(['8 v1', []]);
  },
);

test('an abort after the steps keeps enough pods in service', async () => {
  await using cluster = await open('5%:5s', {
    spec: { strategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } } },
  });
  await cluster.release('v2', 0);
  await cluster.until(() => cluster.pods('v1').length <= 2);
  const seen = cluster.recordServed();
  await cluster.abort();
  await cluster.pass(90);
  const counts = seen.map((text) => text.split(', ').reduce((sum, part) => sum + Number.parseInt(part, 10), 0));
  expect([Math.min(...counts), seen.at(-1)]).toEqual([6, '6 v1']);
});

test('a third revision restarts the steps, no promotion carries over, and an undo skips them', async () => {
  await using cluster = await open('5%:manual, 50%:manual');
  await cluster.release('v2', 30);
  await cluster.promote();
  await cluster.pass(30);
  const seen = cluster.recordServed();
  await cluster.release('v3', 30);
  await cluster.release('v2', 30);
  await cluster.release('v1', 30);
  expect(seen).toEqual(['6 v1, 3 v2 at 50%', '6 v1', '6 v1, 1 v3 at 5%', '6 v1', '6 v1, 1 v2 at 5%', '6 v1']);
  expect(cluster.status.phase).toBe('complete');
});

test('a revision that arrives after the steps of another starts beside the whole stable revision', async () => {
  await using cluster = await open('5%:manual');
  await cluster.release('v2', 30);
  await cluster.promote('all');
  await cluster.until(() => cluster.pods('v1').length <= 3);
  await cluster.release('v3', 60);
  expect(cluster.served()).toBe('6 v1, 1 v3 at 5%');
});

test('scaling keeps the step and its share, and edited steps apply at once', async () => {
  await using cluster = await open('10%:1s, 50%:manual');
  await cluster.release('v2', 60);
  const seen = cluster.recordServed();
  for (const replicas of [12, 2]) {
    await cluster.patch({ spec: { replicas } });
    await cluster.pass(30);
    expect(cluster.served()).toBe(`${replicas} v1, ${replicas / 2} v2 at 50%`);
  }
  expect(seen.filter((text) => !text.endsWith('at 50%'))).toEqual([]);
  await cluster.patch({ metadata: { annotations: { 'berth.dev/canary': '20%:manual' } } });
  await cluster.pass(5);
  expect([cluster.served(), cluster.status.phase]).toEqual(['2 v1, 1 v2 at 20%', 'manual']);
});

test('lost canary pods reduce the share and stop the timer, and the status names a full quota', async () => {
  await using cluster = await open('30%:1m');
  await cluster.release('v2', 30);
  await cluster.apply({
    apiVersion: 'v1',
    kind: 'ResourceQuota',
    metadata: { name: 'web' },
    spec: { hard: { pods: '7' } },
  });
  await cluster.deletePod(cluster.pods('v2')[0]);
  await cluster.pass(120);
  expect([cluster.served(), cluster.status.message]).toEqual([
    '6 v1, 1 v2 at 15%',
    expect.stringContaining('exceeded quota'),
  ]);
  await cluster.patch({ spec: { hard: { pods: '20' } } }, resources.resourceQuotas as Kind);
  await cluster.until(() => cluster.pods('v2').length >= 2);
  await cluster.pass(20);
  expect(cluster.served()).toBe('6 v1, 2 v2 at 30%');
});

test('only a report that becomes critical during the rollout stops it', async () => {
  await using cluster = await open('5%:manual');
  const report = async (name: string, about: string) => {
    const spec = { subject: { kind: 'Deployment', name: about }, state: 'Critical', message: 'no orders' };
    await cluster.apply({ apiVersion: 'berth.dev/v1', kind: 'HealthReport', metadata: { name }, spec });
    await cluster.pass(2);
  };
  await report('earlier', 'web');
  await cluster.release('v2', 30);
  await report('other', 'api');
  expect(cluster.status.phase).toBe('manual');
  await report('orders', 'web');
  expect([cluster.served(), cluster.status.message]).toEqual([
    '6 v1',
    expect.stringContaining('the report orders is critical: no orders'),
  ]);
});

test('without replicas, a revision skips the steps and is not proven until it has run', async () => {
  await using cluster = await open('5%:manual');
  const proven = () => cluster.status.replicaSet?.metadata.annotations?.['berth.dev/proven'];
  await cluster.patch({ spec: { replicas: 0 } });
  await cluster.release('v2', 30);
  expect([cluster.status.phase, proven()]).toEqual(['complete', undefined]);
  await cluster.patch({ spec: { replicas: 1 } });
  await cluster.pass(30);
  expect([cluster.served(), proven()]).toEqual(['1 v2', 'true']);
});

test('a Service that selects only the new revision reaches it at 0%', async () => {
  await using cluster = await open('0%:manual');
  await cluster.apply({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'next' },
    spec: { selector: { v: '2' }, ports: [{ port: 80 }] },
  });
  await cluster.patch({ spec: { template: { metadata: { labels: { v: '2' } } } } });
  await cluster.release('v2', 30);
  expect([cluster.served(), cluster.served('next')]).toEqual(['6 v1', '1 v2']);
});

test('a plan passes through long and manual steps, and shows the peak', async () => {
  await using cluster = await open('0%:manual, 100%:2h');
  const template = { spec: { containers: [{ name: 'web', image: 'v2' }] } };
  const objects = [
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'web', annotations: { 'berth.dev/canary': '0%:manual, 100%:2h' } },
      spec: {
        replicas: 6,
        selector: { matchLabels: { app: 'web' } },
        template: { ...template, metadata: { labels: { app: 'web' } } },
      },
    },
  ];
  const planned = async (...steps: object[]) => plan(await stateOf(cluster.fork), { namespace: 'default', steps });
  const { runs, verdict } = await planned({ apply: { objects } });
  expect([verdict, runs[0]?.workloads]).toMatchObject(['passed', [{ peak: 12, readyAtEnd: 6 }]]);
  expect(runs[0]?.assumed).toContain('each canary step of deployment/default/web is promoted at once');
  const quota = { apiVersion: 'v1', kind: 'ResourceQuota', metadata: { name: 'web' }, spec: { hard: { pods: '9' } } };
  expect((await planned({ apply: { objects: [quota, ...objects] } })).verdict).toBe('failed');
  await cluster.release('v2', 30);
  expect((await planned()).runs).toMatchObject([{ isSettled: true, findings: [], pods: { created: 0 } }]);
});

test.each([
  [{ 'berth.dev/canary': '5%:2m, 50' }, {}, 'step 2 is "50"'],
  [{ 'berth.dev/canary': '50%:2m, 5%:2m' }, {}, 'never fall'],
  [{ 'berth.dev/canary': '5%:soon' }, {}, 'a time from 1s to 7d'],
  [{ 'berth.dev/canary': '5%:1m,'.repeat(10_000) }, {}, 'at most 20 steps'],
  [{ 'berth.dev/canary-preview': 'x=a\nb' }, {}, 'must be HEADER=VALUE'],
  [{ 'berth.dev/canary': null, 'berth.dev/canary-preview': 'x=1' }, {}, 'no effect without'],
  [{ 'berth.dev/auto-rollback': 'false' }, {}, 'implies automatic rollback'],
  [{ 'berth.dev/upgrade-domain-order': 'a,a' }, {}, 'different label values'],
  [{}, { strategy: { type: 'Recreate', rollingUpdate: null } }, 'must be RollingUpdate'],
])('invalid setting %# is rejected', async (annotations, spec, message) => {
  await using cluster = await open('5%:1m', { spec: { replicas: 0 } });
  await expect(cluster.patch({ metadata: { annotations }, spec })).rejects.toThrow(message);
});

test.each(['StatefulSet', 'DaemonSet'] as const)('a %s cannot have canary steps', async (kind) => {
  await using cluster = await RollingCluster.open({ kind, annotations: {} });
  await expect(cluster.patch({ metadata: { annotations: { 'berth.dev/canary': '5%:1m' } } })).rejects.toThrow(
    `this is a ${kind}`,
  );
});
