import type { Deployment, Pod, ReplicaSet, Stored } from '@berth/api';
import { abortVerdict, autoRollbackAnnotation, withMarks } from '@berth/api/rollout';
import { expect, test } from 'vitest';
import { type Rollout, rollbackTarget, rolloutsOf, rolloutsSummary, substituteOf } from '../src/page/model/rollouts.ts';
import { metadata, pod, template, unplaced } from './objects.ts';

const revision = 'deployment.kubernetes.io/revision';

function deployment(status: Deployment['status'], spec: Partial<Deployment['spec']> = {}): Stored<Deployment> {
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: metadata('web', { generation: 2 }),
    spec: { replicas: 3, selector: { matchLabels: { app: 'web' } }, template: template('web:2'), ...spec },
    status: { observedGeneration: 2, ...status },
  };
}

function set(owner: Stored<Deployment>, number: number, image: string): Stored<ReplicaSet> {
  const hashed = template(image, { app: 'web', 'pod-template-hash': `h${number}` });
  return {
    apiVersion: 'apps/v1',
    kind: 'ReplicaSet',
    metadata: metadata(`web-h${number}`, { owner, annotations: { [revision]: String(number) } }),
    spec: { selector: { matchLabels: { app: 'web' } }, template: hashed },
  };
}

function rollout(
  web: Stored<Deployment>,
  replicasets: readonly Stored<ReplicaSet>[],
  pods: readonly Stored<Pod>[],
): Rollout {
  const none = { statefulsets: [], daemonsets: [], controllerrevisions: [] };
  const [found] = rolloutsOf({ ...none, deployments: [web], replicasets, pods });
  if (found === undefined) throw new Error('there is no rollout');
  return found;
}

test('a rollout shows old and new replicas, what changed, and what it waits for', () => {
  const web = deployment({ replicas: 4, updatedReplicas: 2, availableReplicas: 3 });
  const [old, fresh] = [set(web, 1, 'web:1'), set(web, 2, 'web:2')];
  const waits = { reason: 'ImagePullBackOff', message: 'no such image' };
  const pods = [
    pod('a', { owner: old }),
    pod('b', { owner: old }),
    pod('c', { owner: fresh }),
    pod('d', { owner: fresh, waits }),
  ];
  const { current, earlier, state, waitsFor } = rollout(web, [old, fresh], pods);
  expect(state).toBe('moving');
  expect(current).toMatchObject({ number: 2, images: ['web:2'] });
  expect(current?.changes).toEqual([{ field: 'spec.containers[main].image', before: 'web:1', after: 'web:2' }]);
  expect([current, ...earlier].map((each) => each?.replicas.map(({ name }) => name))).toEqual([
    ['c', 'd'],
    ['a', 'b'],
  ]);
  expect(waitsFor).toEqual([
    '1 new replica not ready: ImagePullBackOff: no such image',
    '1 new replica still to be created.',
    '2 old replicas still to be terminated.',
  ]);
});

test("an unschedulable replica is reported with the scheduler's message", () => {
  const web = deployment({ replicas: 3, updatedReplicas: 3, availableReplicas: 0 });
  const only = set(web, 1, 'web:2');
  const message = '0/4 nodes are available: 4 Insufficient cpu.';
  const pods = ['a', 'b', 'c'].map((name) => unplaced(name, message, { owner: only }));
  expect(rollout(web, [only], pods).waitsFor).toEqual([`3 new replicas not ready: ${message}`]);
});

test("the controller's own message comes first", () => {
  const message = 'for 1 new copy to be made, since 10:00; if not by 10:10, it goes back';
  const web = deployment({ conditions: [{ type: 'Waiting', status: 'True', reason: 'CopiesStarting', message }] });
  expect(rollout(web, [set(web, 1, 'web:2')], []).waitsFor[0]).toBe(`It waits ${message}.`);
});

test('a revision has the template as the Deployment had it', () => {
  const web = deployment({ replicas: 3, updatedReplicas: 3, availableReplicas: 3 });
  const { earlier, state } = rollout(web, [set(web, 1, 'web:1'), set(web, 2, 'web:2')], []);
  expect(state).toBe('done');
  expect(earlier[0]?.template).toEqual(template('web:1'));
});

function monitored(image: string): Stored<Deployment> {
  const web = deployment({}, { template: template(image) });
  return { ...web, metadata: { ...web.metadata, annotations: { [autoRollbackAnnotation]: '60s' } } };
}

test('Roll back proposes the stable revision, not one that was replaced before it completed', () => {
  const web = monitored('web:3');
  const found = rollout(
    web,
    [withMarks(set(web, 1, 'web:1'), { proof: 'last' }), set(web, 2, 'web:2'), set(web, 3, 'web:3')],
    [],
  );
  expect(found.earlier.map(({ standing }) => standing)).toEqual(['incomplete', 'stable']);
  expect(rollbackTarget(found)?.images).toEqual(['web:1']);
});

test('an aborted revision is neither in progress, nor restarted, nor proposed again', () => {
  const setsOf = (web: Stored<Deployment>) => [
    withMarks(set(web, 1, 'web:1'), { proof: 'last' }),
    withMarks(set(web, 2, 'web:2'), { verdict: abortVerdict('2') }),
  ];
  const [aborted, returned] = [monitored('web:2'), monitored('web:1')].map((web) => rollout(web, setsOf(web), [])) as [
    Rollout,
    Rollout,
  ];
  expect([rolloutsSummary([aborted]), substituteOf(aborted)?.images]).toEqual([
    'No rollout in progress, 1 aborted',
    ['web:1'],
  ]);
  expect([rollbackTarget(returned), returned.earlier]).toMatchObject([
    undefined,
    [{ standing: 'aborted', isBarred: true }],
  ]);
});

test.each([
  ['stuck', deployment({ conditions: [{ type: 'Progressing', status: 'False', reason: 'ProgressDeadlineExceeded' }] })],
  ['paused', deployment({}, { paused: true })],
  ['moving', deployment({ observedGeneration: 1, replicas: 3, updatedReplicas: 3, availableReplicas: 3 })],
] as const)('a rollout can be %s', (state, web) => {
  expect(rollout(web, [set(web, 1, 'web:2')], []).state).toBe(state);
});
