import { ingressMetrics } from '@berth/api/autoscaling';
import { actOnRollout, readRollout } from '@berth/client';
import { afterAll, expect, test } from 'vitest';
import { configMap, openVirtualCiCluster, workload } from './ci-cluster.ts';

const cluster = await openVirtualCiCluster();
afterAll(() => cluster[Symbol.asyncDispose]());

const waiting = { wait: true, timeout: 100 };
const pruning = { ...waiting, prune: true, applyset: 'set' };
const annotations = { 'berth.dev/auto-rollback': '5s' };
const apps = (namespace: string, rest: string) => `/apis/apps/v1/namespaces/${namespace}/${rest}`;

test.each(['Deployment', 'StatefulSet', 'DaemonSet'])(
  'a %s that was rolled back gives 3, also when it is applied again, and nothing is pruned',
  async (kind) => {
    const namespace = kind.toLowerCase();
    const first = await cluster.apply(
      namespace,
      [workload(kind, 'web', 'web:1', { annotations }), configMap('old')],
      pruning,
    );
    expect(first.code).toBe(0);
    expect(first.lines).toContainEqual(expect.stringMatching(`^✓ ${namespace}/web: (1/1|2/2) ready`));
    const bad = [workload(kind, 'web', 'web:crashing', { annotations })];
    for (const outcome of ['configured', 'unchanged']) {
      const { code, lines } = await cluster.apply(namespace, bad, pruning);
      expect([code, lines[0], lines.at(-1)]).toEqual([
        3,
        `${namespace}.apps/web ${outcome}`,
        'berth: nothing was pruned',
      ]);
    }
    const good = await cluster.apply(namespace, [workload(kind, 'web', 'web:2', { annotations })], pruning);
    expect([good.code, good.lines.at(-1)]).toEqual([0, 'configmap/old pruned']);
  },
);

test.each([
  ['Deployment', 'deployment/web: Sleeping'],
  ['StatefulSet', 'statefulset/web: Sleeping; a new revision is not tried'],
])('a %s that a request wakes is shown as sleeping', async (kind, line) => {
  const web = { apiVersion: 'apps/v1', kind, name: 'web' };
  const target = { type: 'AverageValue', averageValue: '50' };
  const object = {
    describedObject: { kind: 'Service', name: 'web' },
    metric: { name: ingressMetrics.requestRate },
    target,
  };
  const spec = { scaleTargetRef: web, minReplicas: 0, maxReplicas: 1, metrics: [{ type: 'Object', object }] };
  const { code, lines } = await cluster.apply(
    `sleeping-${kind.toLowerCase()}`,
    [
      workload(kind, 'web', 'web:1', { spec: { replicas: 0 } }),
      { apiVersion: 'autoscaling/v2', kind: 'HorizontalPodAutoscaler', metadata: { name: 'web' }, spec },
    ],
    waiting,
  );
  expect(code).toBe(0);
  expect(lines).toContainEqual(expect.stringContaining(line));
});

test('a canary gives 5 at a manual step, and applying it again keeps the step', async () => {
  const steps = { ...annotations, 'berth.dev/canary': '5%:manual, 50%:manual' };
  const deploy = (image: string) =>
    cluster.apply('canary', [workload('Deployment', 'web', image, { annotations: steps })], pruning);
  const web = { namespace: 'canary', name: 'web' };
  const read = () => readRollout(cluster.client, web);
  expect((await deploy('web:1')).code).toBe(0);
  expect((await deploy('web:2')).code).toBe(5);
  await actOnRollout(cluster.client, web, 'promote', await read());
  await cluster.eventually(async () =>
    expect(await read()).toMatchObject({ phase: 'manual', canary: { state: { step: 2 } } }),
  );
  const before = await read();
  expect((await deploy('web:2')).code).toBe(5);
  expect((await read()).canary?.state).toEqual(before.canary?.state);
  await actOnRollout(cluster.client, web, 'promote', before);
  await cluster.eventually(async () => expect((await read()).canary?.isInSteps).not.toBe(true));
  expect((await deploy('web:2')).code).toBe(0);
});

test.each([
  ['completes', 'job:done', {}, 0],
  ['fails', 'job:unhealthy', { activeDeadlineSeconds: 1 }, 1],
])('a Job that %s', async (_, image, spec, code) => {
  const namespace = `job-${Object.keys(spec).join().toLowerCase()}x`;
  expect((await cluster.apply(namespace, [workload('Job', 'migrate', image, { spec })], waiting)).code).toBe(code);
});

test('a Job that keeps running is awaited until the timeout', async () => {
  const { code, lines } = await cluster.apply('slow', [workload('Job', 'migrate', 'job:1')], {
    wait: true,
    timeout: 7,
  });
  expect([code, lines.at(-1)]).toEqual([4, expect.stringContaining('not ready within 7 s')]);
});

test('a first revision that crashes fails, and names the container', async () => {
  const { code, lines } = await cluster.apply('first', [workload('StatefulSet', 'db', 'db:crashing')], waiting);
  expect(code).toBe(1);
  expect(lines).toContain('✗ statefulset/db: 0/1 ready: db exited with code 3, 10 times');
});

test('replicas that a partition holds back are not awaited', async () => {
  const spec = { replicas: 2, updateStrategy: { rollingUpdate: { partition: 1 } } };
  await cluster.apply('partition', [workload('StatefulSet', 'db', 'db:1', { spec })], waiting);
  const { code, lines } = await cluster.apply('partition', [workload('StatefulSet', 'db', 'db:2', { spec })], waiting);
  expect([code, lines.at(-1)]).toEqual([0, expect.stringContaining('for a lower partition: it keeps 1 old')]);
});

test('the success of a later revision does not count for the applied one', async () => {
  await cluster.apply('overtaken', [workload('Deployment', 'web', 'web:1')], waiting);
  const later = cluster.whileWaiting(5_000, async () => {
    expect(await cluster.names(apps('overtaken', 'replicasets'))).toHaveLength(2);
    await cluster.apply('overtaken', [workload('Deployment', 'web', 'web:1')]);
  });
  const stuck = cluster.apply('overtaken', [workload('Deployment', 'web', 'web:unhealthy')], waiting);
  await Promise.all([
    later,
    expect(stuck).rejects.toThrow('deployment/web: a later change has replaced the pod template'),
  ]);
});

test('the rollout that a changed ConfigMap starts is awaited', async () => {
  const web = workload('Deployment', 'web', 'web:1', {
    annotations: { 'berth.dev/follow-config': 'true' },
    container: { envFrom: [{ configMapRef: { name: 'settings' } }] },
  });
  await cluster.apply('follow', [web, configMap('settings', {}, { color: 'red' })], waiting);
  expect((await cluster.apply('follow', [web, configMap('settings', {}, { color: 'blue' })], waiting)).code).toBe(0);
  const rollout = await readRollout(cluster.client, { namespace: 'follow', name: 'web' });
  expect(rollout).toMatchObject({ phase: 'complete', revision: '2' });
});

test('a run that another has overtaken prunes nothing', async () => {
  const web = (image: string, spec = {}) => workload('Deployment', 'web', image, { spec });
  const later = cluster.whileWaiting(5_000, () => cluster.apply('race', [configMap('new'), web('web:1')], pruning));
  await expect(cluster.apply('race', [web('web:1', { paused: true })], pruning)).rejects.toThrow(
    'another run has changed the ApplySet secret/set meanwhile',
  );
  expect((await later).code).toBe(0);
  expect(await cluster.names('/api/v1/namespaces/race/configmaps')).toContain('new');
});
