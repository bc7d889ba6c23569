import { formatTime, resources } from '@berth/api';
import { configHashAnnotation, isLastProven, isProven, retainedName, rolledBackAnnotation } from '@berth/api/rollout';
import { describe, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { deployment, pod as podNamed, replicaSet } from '../../../../test/support/controllers/fixtures.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { imageOf, type RolledKind, RunningWorkloads } from '../../../../test/support/controllers/running-workloads.ts';
import { configRolloutController } from '../../src/config-rollout.ts';
import { readDeploymentState } from '../../src/deployment/deployment-state.ts';
import { replicaLimits } from '../../src/replica-health.ts';
import { revisionsOf } from '../../src/revision-history.ts';
import { evaluateRollout } from '../../src/rollout/rollout-verdict.ts';

/** A workload whose proven revision `v1` reads the ConfigMaps `shared` and `old`. */
function following(kind: RolledKind, autoRollback = '5s') {
  const running = new RunningWorkloads(kind);
  const { cluster } = running;
  const loops = new Loops(cluster, [configRolloutController]);
  const pass = (seconds: number) => {
    loops.settle();
    running.pass(seconds, () => loops.settle());
  };
  const revisions = kind === 'Deployment' ? resources.replicaSets : resources.controllerRevisions;
  const roles = () => revisionsOf(running.at('web') as Parameters<typeof revisionsOf>[0], cluster);
  const release = (image: string, names = ['shared', 'old']) => {
    const containers = [{ name: 'web', image, envFrom: names.map((name) => ({ configMapRef: { name } })) }];
    cluster.edit(`${kind.toLowerCase()}s.apps`, 'default/web', ({ spec }) => ({
      spec: { ...spec, template: { ...spec.template, spec: { containers } } },
    }));
    pass(1);
  };
  const configure = (name: string, value: string) => {
    cluster.edit('configmaps', `default/${name}`, () => ({ data: { value } }));
    pass(1);
  };
  const reject = (signal = 'Crash') => {
    cluster.edit(revisions.resource, `default/${roles().candidate?.metadata.name}`, ({ metadata }) => ({
      metadata: { ...metadata, annotations: { ...metadata.annotations, [rolledBackAnnotation]: `${signal}: why` } },
    }));
    pass(30);
  };
  /** The images that serve after a while, and whether they have a configuration hash. */
  const outcome = () => {
    pass(60);
    const isRestarted = running.pods('web').every(({ metadata }) => metadata.annotations?.[configHashAnnotation]);
    return `${[...new Set(running.serving('web'))]}${isRestarted ? ' restarted' : ''}`;
  };
  for (const name of ['shared', 'old', 'new'])
    cluster.create('configmaps', { metadata: { namespace: 'default', name } });
  running.create('web', {
    annotations: { 'berth.dev/auto-rollback': autoRollback, 'berth.dev/follow-config': 'true' },
  });
  release('v1');
  pass(60);
  return { cluster, configure, outcome, reject, release, roles };
}

test('of two ReplicaSets with the same template, the older one is current', () => {
  const cluster = new FakeCluster();
  cluster.create('deployments.apps', deployment(1));
  const web = cluster.of(resources.deployments).get('default/web') ?? expect.unreachable();
  const ownerReferences = [
    { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: web.metadata.uid, controller: true },
  ];
  for (const name of ['older', 'newer']) {
    const metadata = { name, namespace: 'default', labels: { app: 'web' }, ownerReferences };
    cluster.create('replicasets.apps', { ...replicaSet(name, 0), metadata });
    cluster.advance(1_000);
  }
  expect(readDeploymentState(cluster, web).current?.metadata.name).toBe('older');
});

describe('a minute after a new pod was created', () => {
  /** `statuses` returns the container status of the new pod, followed by those of the old ones. */
  function evaluated(statuses: (createdMs: number) => readonly object[]) {
    const cluster = new FakeCluster();
    const { wallMs } = cluster.now;
    for (const [at, container] of statuses(wallMs).entries()) {
      const status = { startTime: formatTime(wallMs), containerStatuses: [{ name: 'c', ...container }] };
      cluster.create('pods', { ...podNamed(`web-${at}`), status });
    }
    cluster.advance(60_000);
    const pods = cluster.of(resources.pods).list();
    const limits = { ...replicaLimits(deployment(1) as never), monitorMs: 60_100 };
    const sample = { fresh: pods.slice(0, 1), old: pods.slice(1), limits, isOverdue: false, comparesZones: false };
    return evaluateRollout(sample, cluster, cluster.now);
  }
  const crashed = (atMs: number) => ({ restartCount: 9, state: { running: { startedAt: formatTime(atMs) } } });

  test('its crashes are no verdict if the old pod has also crashed since then', () => {
    const found = [-1_000, 1_000].map((ms) => evaluated((at) => [crashed(at + 59_000), crashed(at + ms)]));
    expect(found.map(({ failure }) => failure?.signal)).toEqual(['Crash', undefined]);
  });

  test('it is evaluated again as soon as its time to pull the image ends', () => {
    expect(evaluated(() => [{ state: { waiting: { reason: 'ErrImagePull' } } }]).recheckInMs).toBe(100);
  });
});

describe.each(['Deployment', 'StatefulSet', 'DaemonSet'] as const)('a %s', (kind) => {
  test.each([
    ['Crash', 'shared', 'v1 restarted'],
    ['Crash', 'old', 'v1 restarted'],
    ['Crash', 'new', 'v2 restarted'],
    ['Aborted', 'new', 'v1'],
  ])('after the verdict %s, a change of the %s ConfigMap gives %s', (signal, name, expected) => {
    const web = following(kind);
    web.release('v2', ['shared', 'new']);
    web.reject(signal);
    web.configure(name, 'changed');
    expect(web.outcome()).toBe(expected);
  });

  test.each([
    ['Aborted', 'v1', 'v1 restarted', false],
    ['Crash', 'v2', 'v2 restarted', false],
    ['Aborted', 'v2', 'v1 restarted', true],
  ])('a configuration that had the verdict %s with %s is corrected', (signal, image, ...expected) => {
    const web = following(kind);
    web.release(image);
    web.configure('shared', 'bad');
    web.reject(signal);
    web.configure('shared', 'good');
    expect([web.outcome(), web.roles().rejected !== undefined]).toEqual(expected);
  });

  test('a restart finishes although a tool applies the aborted template again', () => {
    const web = following(kind);
    web.release('v2');
    web.reject('Aborted');
    web.release('v1');
    web.configure('shared', 'changed');
    web.release('v2');
    expect(web.outcome()).toBe('v1 restarted');
  });

  test('a configuration that was aborted with its template restarts nothing', () => {
    const web = following(kind);
    web.release('v2');
    web.configure('shared', 'bad');
    web.reject('Aborted');
    expect(web.outcome()).toBe('v1');
  });

  test('the correction of a failed restart does not release the rejected template', () => {
    const web = following(kind);
    web.release('v2');
    web.reject();
    web.configure('shared', 'bad');
    web.reject();
    expect([web.outcome(), web.roles().isConfigRejected]).toEqual(['v1', true]);
    web.configure('shared', 'good');
    expect([web.outcome(), web.roles().isConfigRejected]).toEqual(['v1 restarted', false]);
  });

  test.each([
    ['Crash', 'v2'],
    ['Aborted', 'v1'],
  ])('after the verdict %s, an undo and an apply give %s', (signal, expected) => {
    const web = following(kind);
    web.release('v2');
    web.reject(signal);
    web.release('v1');
    web.release('v2');
    expect(web.outcome()).toBe(expected);
  });
});

test('a ConfigMap that is deleted and created again restarts nothing', () => {
  const web = following('Deployment');
  const before = web.roles().current?.metadata.name;
  web.cluster.delete('configmaps', 'default/old');
  expect([web.outcome(), web.roles().current?.metadata.name]).toEqual(['v1', before]);
  expect(web.cluster.at('deployments.apps', 'default/web').spec.template?.metadata?.annotations).not.toHaveProperty([
    configHashAnnotation,
  ]);
  web.release('v2', ['old']);
  web.cluster.create('configmaps', { metadata: { namespace: 'default', name: 'old' } });
  expect(web.outcome()).toBe('v2');
});

test('only a monitored revision is proven', () => {
  expect(['5s', 'false'].map((value) => isProven(following('Deployment', value).roles().current))).toEqual([
    true,
    false,
  ]);
});

test('the stable revision also restarts with the copy of a deleted ConfigMap', () => {
  const web = following('Deployment');
  web.release('v2', ['shared', 'new']);
  web.cluster.delete('configmaps', 'default/old');
  web.cluster.create('configmaps', { metadata: { namespace: 'default', name: retainedName('old') } });
  web.reject();
  web.configure('shared', 'changed');
  expect(web.outcome()).toBe('v1 restarted');
});

test('a ConfigMap that is deleted after a change keeps the template', () => {
  const web = following('Deployment');
  web.configure('old', 'changed');
  web.cluster.delete('configmaps', 'default/old');
  expect(web.outcome()).toBe('v1 restarted');
});

test('a ConfigMap that is deleted and created with other data restarts the pods', () => {
  const web = following('Deployment');
  web.cluster.delete('configmaps', 'default/old');
  web.outcome();
  web.cluster.create('configmaps', { metadata: { namespace: 'default', name: 'old' }, data: { value: 'other' } });
  expect(web.outcome()).toBe('v1 restarted');
});

test('a proof is superseded only by a revision that has run', () => {
  const web = following('Deployment');
  const name = web.roles().current?.metadata.name;
  web.cluster.edit('deployments.apps', 'default/web', ({ metadata, spec }) => ({
    metadata: { ...metadata, annotations: {} },
    spec: { ...spec, replicas: 0 },
  }));
  web.release('v2');
  web.outcome();
  expect(isLastProven(web.cluster.at('replicasets.apps', `default/${name}`))).toBe(true);
});

test('a revision without replicas is not proven', () => {
  const web = following('Deployment');
  web.cluster.edit('deployments.apps', 'default/web', ({ spec }) => ({ spec: { ...spec, replicas: 0 } }));
  web.release('v2');
  expect([web.outcome().includes('v2'), isProven(web.roles().current)]).toEqual([false, false]);
});

test('a report fails a rollout, and a minority of failing pods does so after the deadline', () => {
  const running = new RunningWorkloads('Deployment');
  running.create('web', {});
  running.pass(10);
  running.release('web', 'crashing');
  running.pass(10);
  const { cluster } = running;
  const fresh = cluster.of(resources.pods).list();
  const limits = replicaLimits(cluster.of(resources.deployments).get('default/web') ?? expect.unreachable());
  const judge = (more: object) => {
    const verdict = evaluateRollout(
      { fresh, old: [], limits, isOverdue: false, comparesZones: false, ...more },
      cluster,
      cluster.now,
    );
    return verdict.failure?.why ?? verdict.suspicion?.reason ?? 'open';
  };
  expect(judge({})).toBe('open');
  expect(judge({ isOverdue: true })).toContain('1 of 4 new replicas are failing;');
  expect(judge({ isOverdue: true, old: fresh.filter((pod) => imageOf(pod) === 'v1') })).toContain('0 of 3 old ones');
  const reported = (message?: string) => judge({ reports: [{ metadata: { name: 'orders' }, spec: { message } }] });
  expect([reported(), reported('none')]).toEqual([
    'the report orders is critical',
    'the report orders is critical: none',
  ]);
});

test('no rollout is announced for an aborted template, or for a restart that is complete', () => {
  const web = following('Deployment');
  const announced = () => web.cluster.events.filter(({ reason }) => reason === 'ConfigurationChanged').length;
  web.release('v2', ['shared', 'new']);
  web.reject('Aborted');
  web.configure('new', 'changed');
  expect(announced()).toBe(0);
  web.release('v1');
  web.configure('shared', 'changed');
  expect([web.outcome(), announced()]).toEqual(['v1 restarted', 1]);
  web.release('v2', ['shared', 'new']);
  expect([web.outcome(), announced()]).toEqual(['v1 restarted', 1]);
});
