import { completionAnnotationKey, type Pod, resources, restartAnnotationKey, type Stored } from '@berth/api';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/support/controllers/fake-cluster.ts';
import { node } from '../../../test/support/controllers/fixtures.ts';
import { completionController, withCompletions } from '../src/completed-containers.ts';

const mark = completionAnnotationKey('seed');
const done = { ready: true, state: { terminated: { exitCode: 0 } } };
const running = { ready: true, state: { running: {} } };

function scripts(kind: 'DaemonSet' | 'Deployment') {
  const cluster = new FakeCluster();
  const resource = `${kind.toLowerCase()}s.apps`;
  const owner = (ownerKind: string, uid: string) => [{ kind: ownerKind, name: 'seed', uid, controller: true }];
  const metadata = { name: 'seed', namespace: 'default' };
  for (const name of ['a', 'b']) cluster.create('nodes', node(name));
  cluster.create(resource, { kind, metadata: { ...metadata, uid: 'workload' }, spec: {} });
  const isGlobal = kind === 'DaemonSet';
  if (!isGlobal)
    cluster.create('replicasets.apps', {
      metadata: { ...metadata, uid: 'set', ownerReferences: owner(kind, 'workload') },
      spec: {},
    });
  const podOf = (name: string, revision: string, nodeName: string) => ({
    metadata: {
      ...{ name, namespace: 'default' },
      labels: { [isGlobal ? 'controller-revision-hash' : 'pod-template-hash']: revision },
      annotations: { [restartAnnotationKey('seed')]: 'OnFailure' },
      ownerReferences: isGlobal ? owner(kind, 'workload') : owner('ReplicaSet', 'set'),
    },
    spec: { nodeName, containers: [{ name: 'seed' }] },
  });
  const plan = () => completionController.reconcile(cluster, `${resource} default/seed`, cluster.now);
  const settle = (): void => {
    cluster.apply(plan());
    expect(plan().writes).toEqual([]);
  };
  const report = (name: string, status: object): void => {
    const containerStatuses = [{ name: 'seed', restartCount: 0, ...status }];
    cluster.editStatus('pods', `default/${name}`, { phase: 'Running', containerStatuses });
    settle();
  };
  return {
    ...{ cluster, report },
    add(name: string, status: object, { nodeName = 'a', revision = 'one' } = {}): void {
      cluster.create('pods', podOf(name, revision, nodeName));
      report(name, status);
    },
    remove(name: string): void {
      cluster.delete('pods', `default/${name}`);
      settle();
    },
    markOf: (name: string) =>
      (cluster.of(resources.pods).get(`default/${name}`) as Stored<Pod>).metadata.annotations?.[mark],
    skipsNext: ({ nodeName = 'a', revision = 'one' } = {}): boolean => {
      const workload = cluster.of(resource).get('default/seed');
      const pod = withCompletions(podOf('next', revision, nodeName) as never, workload, isGlobal ? nodeName : '');
      return pod.metadata.annotations?.[mark] === '0';
    },
  };
}

test('a completion outlives a reboot and its pod, and holds only for its revision', () => {
  const { add, markOf, remove, report, skipsNext } = scripts('Deployment');
  add('first', running);
  expect([markOf('first'), skipsNext()]).toEqual([undefined, false]);
  report('first', done);
  report('first', { ...done, ready: false });
  expect(markOf('first')).toBe('0');
  remove('first');
  expect([skipsNext({ nodeName: 'b' }), skipsNext({ revision: 'two' })]).toEqual([true, false]);
  add('second', running, { revision: 'two' });
  expect(skipsNext()).toBe(false);
});

test('a restart ends the completion', () => {
  const { add, markOf, report, skipsNext } = scripts('Deployment');
  add('first', done);
  report('first', { ...running, restartCount: 1 });
  expect([markOf('first'), skipsNext()]).toEqual([undefined, false]);
});

test.each([
  ['was stopped', { ...done, ready: false }],
  ['has failed', { ready: true, state: { terminated: { exitCode: 1 } } }],
  ['still runs', running],
])('nothing is skipped while another replica %s', (_, status) => {
  const { add, skipsNext } = scripts('Deployment');
  add('first', done);
  add('second', status);
  expect(skipsNext()).toBe(false);
});

test('a global script completes on each node by itself', () => {
  const { add, cluster, remove, skipsNext } = scripts('DaemonSet');
  add('first', done);
  add('second', running, { nodeName: 'b' });
  remove('first');
  expect([skipsNext(), skipsNext({ nodeName: 'b' })]).toEqual([true, false]);
  cluster.delete('nodes', 'a');
  remove('second');
  expect(skipsNext()).toBe(false);
});
