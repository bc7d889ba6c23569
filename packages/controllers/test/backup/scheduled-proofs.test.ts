import { formatTime, resources } from '@berth/api';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { scheduledProofController } from '../../src/backup/scheduled-proofs.ts';

const { backups, backupSchedules, deployments, persistentVolumeClaims, stackCopies } = resources;
const start = { acceptedLosses: ['carts'], author: { user: 'ann' } };

function scheduled(namespace: string, scope: string, more: object = { start }) {
  const cluster = new FakeCluster();
  const loops = new Loops(cluster, [scheduledProofController]);
  const add = (stack: string, kinds = [persistentVolumeClaims, deployments], annotations = {}): void => {
    cluster.create('namespaces', { metadata: { name: stack, annotations } });
    for (const { resource } of kinds)
      cluster.create(resource, {
        metadata: { name: 'db', namespace: stack, labels: { 'berth.dev/stack': stack } },
        spec: {},
      });
  };
  add('blog');
  add('shop');
  add('removed', [persistentVolumeClaims]);
  add('stateless', [deployments]);
  add('sealed', undefined, { 'berth.dev/sealed': 'true' });
  cluster.create(backupSchedules.resource, { metadata: { name: 'nightly', namespace }, spec: { scope, ...more } });
  const end = (resource: string, key: string, phase: string): void => {
    cluster.advance(5_000);
    cluster.editStatus(resource, key, { phase, finishedAt: formatTime(cluster.now.wallMs) });
    loops.settle();
  };
  const running = () =>
    cluster
      .of(stackCopies)
      .list()
      .filter(({ status }) => status?.phase === undefined);
  return {
    add,
    running,
    backUp(name: string, phase: string, meanwhile = () => {}): void {
      cluster.advance(5_000);
      cluster.create(backups.resource, {
        metadata: { name, namespace },
        spec: { scope, target: 'nas', schedule: 'nightly' },
      });
      cluster.advance(5_000);
      meanwhile();
      end(backups.resource, `${namespace}/${name}`, phase);
    },
    /** Ends the proofs as they begin, and returns their stacks and backups. */
    proven(): readonly string[] {
      const all: string[] = [];
      for (let [next, ...others] = running(); next !== undefined; [next, ...others] = running()) {
        expect(others).toEqual([]);
        all.push(`${next.spec.stack} ${next.spec.data?.backup}`);
        end(stackCopies.resource, `${next.metadata.namespace}/${next.metadata.name}`, 'Failed');
      }
      return all;
    },
  };
}

test('each deployed stack with data is proven once for each backup, one at a time', () => {
  const { add, backUp, proven } = scheduled('kube-system', 'Cluster');
  backUp('monday', 'Completed', () => add('wiki'));
  expect(proven()).toEqual(['blog monday@cluster', 'shop monday@cluster']);
  for (const phase of ['Failed', 'Running']) backUp(phase.toLowerCase(), phase);
  expect(proven()).toEqual([]);
  backUp('friday', 'PartiallyFailed');
  expect(proven()).toEqual(['blog friday@cluster', 'shop friday@cluster', 'wiki friday@cluster']);
});

test("a namespace's schedule proves only its own stack, as its author", () => {
  const { backUp, running } = scheduled('shop', 'Namespace');
  backUp('monday', 'Completed');
  expect(running().map(({ spec }) => spec)).toEqual([
    { ...start, stack: 'shop', purpose: 'Proof', data: { backup: 'monday@namespace', target: 'nas' } },
  ]);
});

test('a schedule without the setting proves nothing', () => {
  const { backUp, running } = scheduled('shop', 'Namespace', {});
  backUp('monday', 'Completed');
  expect(running()).toEqual([]);
});
