import { podTemplateHash, resources } from '@berth/api';
import { servingRevisions } from '@berth/api/rollout';
import { expect, test } from 'vitest';
import { condition, replicaSet, settings } from '../../../../test/support/controllers/fixtures.ts';
import { runTwice } from '../../../../test/support/controllers/loops.ts';
import { deploymentController } from '../../src/deployment/deployment-controller.ts';
import { readDeploymentState } from '../../src/deployment/deployment-state.ts';
import { cleanupWrites } from '../../src/deployment/revision-history.ts';
import { Rollout, revision } from '../support/rollout.ts';

const controller = deploymentController(settings);
const key = 'default/web';

test('creates a ReplicaSet named after the hash of the template, at revision 1', () => {
  const rollout = new Rollout(3);
  rollout.cluster.apply(controller.reconcile(rollout.cluster, key, rollout.cluster.now));
  const [set] = rollout.sets;
  const hash = podTemplateHash(rollout.deployment.spec.template);
  expect(set).toMatchObject({
    metadata: {
      name: `web-${hash}`,
      labels: { app: 'web', 'pod-template-hash': hash },
      annotations: {
        'deployment.kubernetes.io/revision': '1',
        'deployment.kubernetes.io/desired-replicas': '3',
        'deployment.kubernetes.io/max-replicas': '4',
      },
      ownerReferences: [{ kind: 'Deployment', name: 'web', controller: true }],
    },
    spec: {
      replicas: 3,
      selector: { matchLabels: { app: 'web', 'pod-template-hash': hash } },
      template: { metadata: { labels: { app: 'web', 'pod-template-hash': hash } } },
    },
  });
  expect(revision(rollout.deployment)).toBe('1');
  expect(condition(rollout.deployment, 'Progressing')).toMatchObject({
    status: 'True',
    reason: 'NewReplicaSetCreated',
  });
  expect(condition(rollout.deployment, 'Available')).toMatchObject({
    status: 'False',
    reason: 'MinimumReplicasUnavailable',
    message: 'Deployment does not have minimum availability.',
  });
  expect(rollout.scalingMessages).toEqual([`Scaled up replica set web-${hash} from 0 to 3`]);
});

test('a complete Deployment says so, and then there is nothing to do', () => {
  const rollout = new Rollout(3);
  rollout.complete();
  expect(rollout.deployment.status).toMatchObject({
    observedGeneration: 1,
    replicas: 3,
    updatedReplicas: 3,
    readyReplicas: 3,
    availableReplicas: 3,
    unavailableReplicas: 0,
    terminatingReplicas: 0,
  });
  expect(condition(rollout.deployment, 'Progressing')).toMatchObject({
    status: 'True',
    reason: 'NewReplicaSetAvailable',
    message: `ReplicaSet "${rollout.sets[0]?.metadata.name}" has successfully progressed.`,
  });
  expect(condition(rollout.deployment, 'Available')).toMatchObject({
    status: 'True',
    reason: 'MinimumReplicasAvailable',
  });
  const plan = runTwice(rollout.cluster, controller, key);
  expect(plan).toEqual({ writes: [] });
});

test('a new image is rolled out and the old ReplicaSet kept at 0', () => {
  const rollout = new Rollout(6);
  rollout.complete();
  rollout.setImage('web:2');
  rollout.settle();
  // 25 % of 6: two more than wanted may exist, one may be missing.
  expect(rollout.images).toEqual({ 'web:1': 5, 'web:2': 3 });
  rollout.complete();
  expect(rollout.images).toEqual({ 'web:2': 6 });
  expect(rollout.setOfImage('web:1').spec.replicas).toBe(0);
  expect(revision(rollout.setOfImage('web:2'))).toBe('2');
  expect(revision(rollout.deployment)).toBe('2');
});

test('undo, as kubectl does it, takes the old ReplicaSet again and raises its revision', () => {
  const rollout = new Rollout(4);
  rollout.complete();
  const first = rollout.setOfImage('web:1').metadata.name;
  rollout.setImage('web:2');
  rollout.complete();
  rollout.setImage('web:1');
  rollout.complete();
  expect(rollout.sets).toHaveLength(2);
  const again = rollout.setOfImage('web:1');
  expect(again.metadata.name).toBe(first);
  expect(again.spec.replicas).toBe(4);
  expect(again.metadata.annotations).toMatchObject({
    'deployment.kubernetes.io/revision': '3',
    'deployment.kubernetes.io/revision-history': '1',
  });
  expect(revision(rollout.deployment)).toBe('3');
});

test('revisions go on from a number of 64 bits', () => {
  const rollout = new Rollout(1);
  rollout.complete();
  const annotations = { 'deployment.kubernetes.io/revision': '9007199254740993' };
  const [first] = rollout.sets;
  rollout.cluster.edit('replicasets.apps', `default/${first?.metadata.name}`, ({ metadata }) => ({
    metadata: { ...metadata, annotations },
  }));
  rollout.setImage('web:2');
  rollout.complete();
  expect(revision(rollout.deployment)).toBe('9007199254740994');
});

test('a rollout is superseded immediately by the next one', () => {
  const rollout = new Rollout(4);
  rollout.complete();
  rollout.setImage('web:2');
  rollout.settle();
  rollout.setImage('web:3');
  rollout.settle();
  // The unready pods of web:2 go first, whatever must stay available.
  expect(rollout.images['web:2'] ?? 0).toBe(0);
  rollout.complete();
  expect(rollout.images).toEqual({ 'web:3': 4 });
  expect(rollout.sets.map(revision).sort()).toEqual(['1', '2', '3']);
});

test('scaling a complete Deployment sizes its one ReplicaSet', () => {
  const rollout = new Rollout(6);
  rollout.complete();
  rollout.edit({ replicas: 12 });
  rollout.complete();
  expect(rollout.pods).toHaveLength(12);
  const { name } = rollout.setOfImage('web:1').metadata;
  expect(rollout.scalingMessages.at(-1)).toBe(`Scaled up replica set ${name} from 6 to 12`);
  rollout.edit({ replicas: 0 });
  rollout.complete();
  expect(rollout.pods).toHaveLength(0);
  expect(rollout.deployment.status).toMatchObject({ replicas: 0, unavailableReplicas: 0 });
});

test('scaling in the middle of a rollout keeps the proportions', () => {
  const strategy = { type: 'RollingUpdate', rollingUpdate: { maxSurge: 3, maxUnavailable: 2 } };
  const rollout = new Rollout(10, { strategy });
  rollout.complete();
  rollout.setImage('web:broken');
  rollout.settle();
  expect(rollout.images).toEqual({ 'web:1': 8, 'web:broken': 5 });
  rollout.edit({ replicas: 30 });
  rollout.settle();
  // 33 pods in the proportion 8 to 5: the example of Kubernetes' own end-to-end test.
  expect(rollout.setOfImage('web:1').spec.replicas).toBe(20);
  expect(rollout.setOfImage('web:broken').spec.replicas).toBe(13);
});

test('Recreate deletes all old pods before it creates new ones', () => {
  const rollout = new Rollout(3, { strategy: { type: 'Recreate' } });
  rollout.complete();
  rollout.setImage('web:2');
  rollout.settle();
  expect(rollout.pods).toHaveLength(0);
  expect(rollout.sets).toHaveLength(1);
  rollout.endDeleted();
  rollout.settle();
  expect(rollout.images).toEqual({ 'web:2': 3 });
});

test('a paused Deployment can be scaled, but a new template waits until it is resumed', () => {
  const rollout = new Rollout(2);
  rollout.complete();
  rollout.edit({ paused: true });
  rollout.setImage('web:2');
  rollout.edit({ replicas: 4 });
  rollout.complete();
  expect(rollout.images).toEqual({ 'web:1': 4 });
  expect(condition(rollout.deployment, 'Progressing')).toMatchObject({ status: 'Unknown', reason: 'DeploymentPaused' });
  rollout.edit({ paused: false });
  rollout.complete();
  expect(rollout.images).toEqual({ 'web:2': 4 });
});

test('a rollout without progress is reported as failed after progressDeadlineSeconds', () => {
  const rollout = new Rollout(2, { progressDeadlineSeconds: 60 });
  rollout.settle();
  const waiting = controller.reconcile(rollout.cluster, key, rollout.cluster.now);
  expect(waiting.requeueAfterMs).toBe(61_000);
  rollout.cluster.advance(61_000);
  runTwice(rollout.cluster, controller, key);
  expect(condition(rollout.deployment, 'Progressing')).toMatchObject({
    status: 'False',
    reason: 'ProgressDeadlineExceeded',
    message: `ReplicaSet "${rollout.sets[0]?.metadata.name}" has timed out progressing.`,
  });
  rollout.complete();
  expect(condition(rollout.deployment, 'Progressing')).toMatchObject({
    status: 'True',
    reason: 'NewReplicaSetAvailable',
  });
});

test('ReplicaSets beyond revisionHistoryLimit are deleted, the oldest first', () => {
  const rollout = new Rollout(1, { revisionHistoryLimit: 2 });
  for (const image of ['web:1', 'web:2', 'web:3', 'web:4', 'web:5']) {
    rollout.setImage(image);
    rollout.complete();
  }
  expect(rollout.sets.map(revision).sort()).toEqual(['3', '4', '5']);
});

test.each<[string, object, object, number]>([
  ['is empty', {}, {}, 1],
  ['has one desired replica', { replicas: 1 }, {}, 0],
  ['still has a pod', {}, { replicas: 1 }, 0],
  ['has a stale observedGeneration', {}, { observedGeneration: 0 }, 0],
])('a ReplicaSet beyond the limit is deleted only if it has no pods: one that %s', (_what, spec, status, deletions) => {
  const rollout = new Rollout(1, { revisionHistoryLimit: 1 });
  for (const image of ['web:1', 'web:2']) {
    rollout.setImage(image);
    rollout.complete();
  }
  const { cluster } = rollout;
  const stored = cluster.of(resources.deployments).get(key);
  if (stored === undefined) throw new Error('the Deployment is gone');
  const family = readDeploymentState(cluster, { ...stored, spec: { ...stored.spec, revisionHistoryLimit: 0 } });
  const old = family.old.map((set) => ({
    ...set,
    spec: { ...set.spec, ...spec },
    status: { replicas: 0, ...set.status, ...status },
  }));
  expect(cleanupWrites({ ...family, old, serving: servingRevisions(family.deployment, old) })).toHaveLength(deletions);
});

test('a name collision increments collisionCount and produces another name', () => {
  const rollout = new Rollout(1);
  const taken = `web-${podTemplateHash(rollout.deployment.spec.template)}`;
  rollout.cluster.create('replicasets.apps', replicaSet(taken, 0, { selector: { matchLabels: { app: 'other' } } }));
  rollout.complete();
  expect(rollout.deployment.status?.collisionCount).toBe(1);
  expect(rollout.setOfImage('web:1')).toBeDefined();
  expect(rollout.sets).toHaveLength(2);
  expect(rollout.images).toEqual({ 'web:1': 1 });
});

test('annotations of the Deployment reach the current ReplicaSet, but not what kubectl apply keeps', () => {
  const rollout = new Rollout(1);
  rollout.complete();
  rollout.cluster.edit('deployments.apps', key, ({ metadata }) => ({
    metadata: {
      ...metadata,
      annotations: {
        ...metadata.annotations,
        'kubernetes.io/change-cause': 'a test',
        'kubectl.kubernetes.io/last-applied-configuration': '{}',
      },
    },
  }));
  rollout.settle();
  const { annotations } = rollout.setOfImage('web:1').metadata;
  expect(annotations).toMatchObject({ 'kubernetes.io/change-cause': 'a test' });
  expect(annotations).not.toHaveProperty('kubectl.kubernetes.io/last-applied-configuration');
});

test('a rejected ReplicaSet is reported on the Deployment', () => {
  const rollout = new Rollout(1);
  const [write] = controller.reconcile(rollout.cluster, key, rollout.cluster.now).writes;
  if (write === undefined || controller.rejected === undefined) throw new Error('a creation was expected');
  const rejection = { write, reason: 'Invalid', message: 'spec.template: Invalid value' };
  rollout.cluster.apply(controller.rejected(rollout.cluster, key, rollout.cluster.now, rejection));
  expect(condition(rollout.deployment, 'Progressing')).toMatchObject({
    status: 'False',
    reason: 'ReplicaSetCreateError',
  });
});

test('deleting the Deployment deletes its ReplicaSets and pods', () => {
  const rollout = new Rollout(3);
  rollout.complete();
  rollout.setImage('web:2');
  rollout.settle();
  rollout.cluster.delete('deployments.apps', key);
  rollout.complete();
  expect(rollout.sets).toEqual([]);
  expect(rollout.cluster.all('pods')).toEqual([]);
});
