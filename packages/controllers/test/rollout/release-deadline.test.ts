import { dependencyGate, formatTime, type Pod, type Stored } from '@berth/api';
import { marksOf } from '@berth/api/rollout';
import { describe, expect, test } from 'vitest';
import { condition } from '../../../../test/support/controllers/fixtures.ts';
import { large, monitored, recreate } from '../../../../test/support/controllers/monitored-workload.ts';
import { imageOf, type RunningWorkloads } from '../../../../test/support/controllers/running-workloads.ts';
import { hasExitedBehindService } from '../../src/endpoints/service-pods.ts';

const rolling = (maxSurge: number, maxUnavailable: number) => ({
  strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge, maxUnavailable } },
});
const all = (image: string) => [image, image, image];

const stoppingFirst = [
  ['Deployment', recreate],
  ['Deployment', rolling(0, 1)],
  ['Deployment', rolling(1, 3)],
  ['StatefulSet', {}],
  ['DaemonSet', {}],
] as const;

describe.each([...stoppingFirst, ['Deployment', rolling(1, 0)]] as const)('a %s with %j', (kind, spec) => {
  test('keeps all its pods while admission refuses the new ones, and is rolled back at its deadline', () => {
    const web = monitored(kind, spec);
    const before = web.pods('web').map(({ metadata }) => metadata.uid);
    web.release('web', 'refused');
    web.outwait(560);
    expect(web.waiting()?.message).toMatch(
      /^for pod creation to be allowed: violates PodSecurity, since .* is rolled back/,
    );
    expect([web.rollback(), condition(web.at('web'), 'Progressing')?.status ?? 'True']).toEqual([undefined, 'True']);
    web.pass(30);
    expect(web.rollback()).toBe(
      'NeverReady: revision 2 failed: no new replica was available within 10m; it waited for pod creation to be allowed: violates PodSecurity; rolling back to revision 1',
    );
    expect(web.pods('web').map(({ metadata }) => metadata.uid)).toEqual(before);
    web.release('web', 'v2');
    web.pass(2);
    expect(condition(web.at('web'), 'Progressing')?.status).not.toBe('False');
    web.pass(60);
    expect([web.serving('web'), web.loops.resyncWrites()]).toEqual([all('v2'), []]);
  });

  test('continues when admission accepts the pods after all', () => {
    const web = monitored(kind, spec);
    web.release('web', 'refused');
    web.pass(20);
    web.cluster.refusal = () => undefined;
    web.pass(60);
    expect(web.serving('web')).toEqual(all('refused'));
    const revisions = ['replicasets.apps', 'controllerrevisions.apps'].flatMap((each) => web.cluster.all(each));
    expect(revisions.map(marksOf).filter((marks) => marks.admission ?? marks.unavailableSinceMs)).toEqual([]);
  });

  test('rolls back a release that is never scheduled', () => {
    const web = monitored(kind, spec);
    web.release('web', 'pending', large);
    web.outwait();
    expect(web.rollback()).toContain('no new replica was available within 10m; it waited for a node for');
    expect(web.serving('web')).toEqual(all('v1'));
  });

  test('waits for a node if the stable revision would get none either, and then has its whole deadline', () => {
    const web = monitored(kind, spec);
    web.release('web', 'unready', { env: [{ name: 'NEW' }] });
    web.isUnschedulable = () => true;
    web.outwait();
    web.isUnschedulable = () => false;
    web.outwait(500);
    expect(web.rollback()).toBeUndefined();
    web.outwait(100);
    expect(web.rollback()).toContain('NeverReady');
  });

  test('rolls back a release that exits with 0 behind a Service, but completes a script', () => {
    const web = monitored(kind, spec);
    const metadata = { namespace: 'default', name: 'web' };
    web.cluster.create('services', { metadata, spec: { selector: { app: 'web' }, ports: [{ port: 80 }] } });
    web.release('web', 'exiting');
    web.pass(30);
    expect([web.serving('web'), web.rollback()]).toEqual([
      all('v1'),
      expect.stringMatching(/^Crash: .* exited with code 0/),
    ]);
    web.cluster.edit('services', 'default/web', ({ spec }) => ({ spec: { ...spec, ports: [] } }));
    web.release('web', 'exiting', { args: ['again'] });
    web.pass(60);
    expect([web.serving('web'), web.waiting()]).toEqual([all('exiting'), undefined]);
    web.cluster.edit('services', 'default/web', ({ spec }) => ({ spec: { ...spec, ports: [{ port: 80 }] } }));
    web.pass(1);
    expect(web.waiting()?.reason).toBe('Crash');
  });

  test('does not count the time in which no agent is connected', () => {
    const web = monitored(kind, spec);
    web.release('web', 'refused');
    web.cluster.connectedSinceMs = undefined;
    web.outwait();
    web.cluster.connectedSinceMs = web.cluster.now.monotonicMs;
    web.outwait(500);
    expect(web.rollback()).toBeUndefined();
    web.outwait(100);
    expect(web.rollback()).toContain('NeverReady');
  });

  test('does not count the wait for a dependency, and keeps serving meanwhile', () => {
    const web = monitored(kind, spec);
    const metadata = { labels: { app: 'web' }, annotations: { 'berth.dev/depends-on': 'deployment/missing' } };
    const gated = { containers: [{ name: 'c', image: 'v2' }], schedulingGates: [{ name: dependencyGate }] };
    web.cluster.edit(web.resource, 'default/web', ({ spec }) => ({
      spec: { ...spec, template: { metadata, spec: gated } },
    }));
    web.outwait();
    expect([web.serving('web'), web.rollback()]).toEqual([all('v1'), undefined]);
  });
});

test.each(stoppingFirst)(
  'a %s with %j replaces a deleted pod from its stable revision while it is refused',
  (kind, spec) => {
    const web = monitored(kind, spec);
    web.release('web', 'refused');
    web.pass(5);
    web.editPods('v1', (key) => web.cluster.delete('pods', key));
    web.pass(10);
    expect(web.serving('web')).toEqual(all('v1'));
  },
);

test.each(stoppingFirst.slice(0, 4))(
  'a %s with %j starts its stable revision if it is refused while stopped',
  (kind, spec) => {
    const web = monitored(kind, spec);
    const scale = (replicas: number) =>
      web.cluster.edit(web.resource, 'default/web', ({ spec }) => ({ spec: { ...spec, replicas } }));
    scale(0);
    web.release('web', 'refused');
    web.outwait();
    expect([web.rollback(), web.loops.resyncWrites()]).toEqual([undefined, []]);
    scale(3);
    web.pass(10);
    expect([web.serving('web'), web.rollback()]).toEqual([all('v1'), undefined]);
  },
);

test('a canary that needs a dry run keeps its steps', () => {
  const web = monitored('Deployment', rolling(1, 1));
  web.cluster.edit(web.resource, 'default/web', ({ metadata }) => ({
    metadata: { ...metadata, annotations: { ...metadata.annotations, 'berth.dev/canary': '10%:manual' } },
  }));
  web.release('web', 'refused');
  web.pass(5);
  expect(web.waiting()?.reason).toBe('PodsRefused');
  web.cluster.refusal = () => undefined;
  web.outwait();
  expect([web.serving('web'), web.waiting()?.reason]).toEqual([['refused', ...all('v1')], 'Promotion']);
});

test('without automatic rollback, old pods stop without a dry run, as in Kubernetes', () => {
  const web = monitored('Deployment', recreate);
  web.cluster.edit(web.resource, 'default/web', ({ metadata }) => ({ metadata: { ...metadata, annotations: {} } }));
  web.release('web', 'refused');
  web.outwait();
  expect([web.serving('web'), web.rollback()]).toEqual([[], undefined]);
});

test('a StatefulSet is rolled back if only its real pod is refused', () => {
  const web = monitored('StatefulSet');
  web.cluster.refusal = (pod) => (imageOf(pod) === 'v2' && pod.metadata.name ? 'exceeded quota' : undefined);
  web.release('web', 'v2');
  web.outwait();
  expect([web.serving('web'), web.rollback()]).toEqual([all('v1'), expect.stringContaining('exceeded quota')]);
});

test('a DaemonSet whose new template selects no node is rolled back, unless the stable one selects none either', () => {
  const select = (web: RunningWorkloads, zone: string) =>
    web.cluster.edit(web.resource, 'default/web', ({ spec }) => ({
      spec: { ...spec, template: { ...spec.template, spec: { ...spec.template?.spec, nodeSelector: { zone } } } },
    }));
  const web = monitored('DaemonSet');
  select(web, 'nowhere');
  web.pass(5);
  expect(web.waiting()?.reason).toBe('NoNode');
  web.outwait();
  expect(web.serving('web')).toEqual(all('v1'));
  for (const name of ['n1', 'n2', 'n3']) web.cluster.delete('nodes', name);
  select(web, 'later');
  web.outwait();
  expect(web.rollback()).toBeUndefined();
});

describe('a failure that the stable revision shares', () => {
  test.each([
    [3, undefined],
    [2, 'NeverReady'],
  ])('with %i of 3 old replicas unready, the verdict is %s', (count, signal) => {
    const web = monitored('Deployment');
    web.release('web', 'pending', large);
    web.pass(3);
    web.setReady('v1', 'False', count);
    web.outwait();
    expect(web.rollback()?.split(':')[0]).toBe(signal);
  });

  test('a cluster that is full for both revisions causes no rollback', () => {
    const web = monitored('Deployment');
    web.isUnschedulable = () => true;
    web.editPods('v1', (key) => web.cluster.delete('pods', key), 1);
    web.release('web', 'v2', large);
    web.outwait();
    expect(web.rollback()).toBeUndefined();
  });

  test.each([
    ['a claim', { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'missing' } }] }, 'NeverReady'],
    ['an ephemeral volume', { volumes: [{ name: 'data', ephemeral: {} }] }, 'NeverReady'],
    ['an init container', { initContainers: [{ name: 'init', ...large }] }, 'NeverReady'],
    ['a node selector', { nodeSelector: { zone: 'nowhere' } }, 'NeverReady'],
    ['a ConfigMap', { volumes: [{ name: 'data', configMap: { name: 'settings' } }] }, undefined],
  ])('an unschedulable release that adds %s has the verdict %s', (_what, added, signal) => {
    const web = monitored('Deployment', recreate);
    const pod = { containers: [{ name: 'c', image: 'pending' }], ...added };
    web.cluster.edit(web.resource, 'default/web', ({ spec }) => ({
      spec: { ...spec, template: { ...spec.template, spec: pod } },
    }));
    web.outwait();
    expect(web.rollback()?.split(':')[0]).toBe(signal);
  });

  test('a lost node of the new pod causes no rollback', () => {
    const web = monitored('StatefulSet');
    web.release('web', 'v2');
    web.pass(5);
    web.lose('v2');
    web.outwait();
    expect(web.rollback()).toBeUndefined();
  });

  test.each([
    ['v2', undefined],
    ['refused', 'NeverReady'],
  ])('if a lost old pod delays the release %s, the verdict is %s', (image, signal) => {
    const web = monitored('StatefulSet');
    web.lose('v1', 1);
    web.release('web', image);
    web.outwait();
    expect(web.rollback()?.split(':')[0]).toBe(signal);
  });
});

describe('what does not excuse a release', () => {
  const evicted = { phase: 'Failed', reason: 'Evicted', conditions: [] };

  test('an old pod that has finished', () => {
    const web = monitored('Deployment');
    web.setStatus('v1', evicted, 1);
    web.release('web', 'refused');
    web.pass(5);
    expect(condition(web.at('web'), 'ReplicaFailure')?.message).toBe('violates PodSecurity');
    web.outwait();
    expect(web.rollback()).toContain('NeverReady');
  });

  test('a lost node of only some new pods', () => {
    const web = monitored('Deployment', recreate);
    web.release('web', 'pending', large);
    web.pass(5);
    web.lose('pending', 1);
    web.outwait();
    expect(web.rollback()).toContain('NeverReady');
  });

  test('equal requests, if the pod has a node and never starts there', () => {
    const web = monitored('Deployment');
    web.release('web', 'v2');
    web.wait(1);
    web.editPods('v2', (key) => web.cluster.edit('pods', key, ({ spec }) => ({ spec: { ...spec, nodeName: 'n1' } })));
    web.outwait();
    expect(web.rollback()).toContain('NeverReady');
  });

  test('a stall of the leader', () => {
    const web = monitored('Deployment');
    web.release('web', 'pending', large);
    web.outwait(500);
    web.cluster.now = { ...web.cluster.now, observingSinceMonotonicMs: web.cluster.now.monotonicMs };
    web.outwait(100);
    expect(web.rollback()).toContain('NeverReady');
  });
});

test.each([
  [
    'is unready',
    (web: ReturnType<typeof monitored>) => web.cluster.editStatus('pods', 'default/web-0', { conditions: [] }),
  ],
  [
    'terminates on a lost node',
    (web: ReturnType<typeof monitored>) => {
      web.lose('v1', 1);
      web.cluster.delete('pods', 'default/web-2');
    },
  ],
])('a StatefulSet that cannot begin because an old pod %s is not rolled back', (_what, disrupt) => {
  const web = monitored('StatefulSet');
  disrupt(web);
  web.release('web', 'v2');
  for (const seconds of [5, 5, 600, 10]) web.wait(seconds);
  expect([web.pods('web').map(imageOf).includes('v2'), web.rollback()]).toEqual([false, undefined]);
});

test('the time until the deadline begins when the last available replica is lost', () => {
  const web = monitored('Deployment');
  web.cluster.edit(web.resource, 'default/web', ({ metadata }) => ({
    metadata: { ...metadata, annotations: { ...metadata.annotations, 'berth.dev/canary': '10%:manual' } },
  }));
  web.release('web', 'v2', large);
  web.outwait();
  web.isUnschedulable = () => true;
  web.editPods('v2', (key) => web.cluster.delete('pods', key));
  web.outwait(500);
  expect(web.rollback()).toBeUndefined();
  web.outwait(100);
  expect(web.rollback()).toContain('NeverReady');
});

test('a rollout that an earlier release has begun continues without a dry run', () => {
  const web = monitored('StatefulSet');
  web.release('web', 'v2');
  web.pass(5);
  web.cluster.refusal = (pod) => (pod.metadata.name === undefined ? 'a dry run' : undefined);
  for (const { metadata } of web.cluster.all('controllerrevisions.apps').filter((each) => marksOf(each).admission))
    web.cluster.edit('controllerrevisions.apps', `default/${metadata.name}`, () => ({
      metadata: { ...metadata, annotations: {} },
    }));
  web.pass(60);
  expect(web.serving('web')).toEqual(all('v2'));
});

test.each([
  ['all its containers have completed', [{ ready: true, state: { terminated: {} } }], true],
  ['another container runs', [{ ready: true, state: { running: {} } }], false],
  ['another container has failed, and will restart', [{ ready: false, state: { terminated: {} } }], false],
])('whether a pod behind a Service has exited if %s', (_what, others, expected) => {
  const { cluster } = monitored('Deployment');
  for (const [name, ports] of [
    ['name', []],
    ['web', [{ port: 80 }]],
  ] as const)
    cluster.create('services', { metadata: { namespace: 'default', name }, spec: { selector: { app: 'web' }, ports } });
  const containerStatuses = [{ ready: true, state: { terminated: {} } }, ...others];
  const pod = { ...cluster.all('pods')[0], status: { containerStatuses } } as unknown as Stored<Pod>;
  expect(hasExitedBehindService(pod, cluster)).toBe(expected);
});

test('the grace period of an old pod does not count, but the time after it does', () => {
  const web = monitored('Deployment', recreate);
  web.release('web', 'v2');
  web.wait(1);
  const deletionTimestamp = formatTime(web.cluster.now.wallMs + 900_000);
  for (const { metadata } of web.cluster.all('pods'))
    web.cluster.edit('pods', `default/${metadata.name}`, (pod) => ({
      metadata: { ...pod.metadata, deletionTimestamp },
    }));
  for (const seconds of [1, 899, 590]) web.wait(seconds);
  expect(web.rollback()).toBeUndefined();
  web.wait(20);
  expect(web.rollback()).toContain('it waited for 3 old replicas to terminate');
});

test('a partition that keeps all old pods, and a pause, have no deadline', () => {
  const set = monitored('StatefulSet', { updateStrategy: { rollingUpdate: { partition: 3 } } });
  const paused = monitored('Deployment');
  for (const web of [set, paused]) web.release('web', 'refused');
  paused.pass(5);
  paused.cluster.edit(paused.resource, 'default/web', ({ spec }) => ({ spec: { ...spec, paused: true } }));
  for (const web of [set, paused]) web.outwait();
  paused.cluster.edit(paused.resource, 'default/web', ({ spec }) => ({ spec: { ...spec, paused: false } }));
  paused.outwait(500);
  expect([set.rollback(), paused.rollback()]).toEqual([undefined, undefined]);
});

test('a replica that is ready at the deadline may finish its monitoring period', () => {
  const web = monitored('Deployment');
  web.release('web', 'unready');
  web.outwait(570);
  web.setReady('unready', 'True');
  web.pass(30);
  expect([web.rollback(), web.serving('web')]).toEqual([undefined, ['unready', 'v1', 'v1']]);
});
