import { expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { node, settings } from '../../../../test/support/controllers/fixtures.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { cronJobController } from '../../src/cron-job/cron-job-controller.ts';
import { daemonSetController } from '../../src/daemon-set/daemon-set-controller.ts';
import { deploymentController } from '../../src/deployment/deployment-controller.ts';
import { jobController } from '../../src/job/job-controller.ts';
import { replicaSetController } from '../../src/replica-set/replica-set-controller.ts';
import { statefulSetController } from '../../src/stateful-set/stateful-set-controller.ts';

const template = {
  metadata: { labels: { app: 'web', tier: 'front' }, annotations: { note: 'mine' }, finalizers: ['example.com/hold'] },
  spec: {
    initContainers: [{ name: 'first', image: 'web:1' }],
    containers: [{ name: 'web', image: 'web:1' }],
    volumes: [{ name: 'scratch', emptyDir: {} }],
    serviceAccountName: 'robot',
    affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: 'rack' }] } },
  },
};
const toleration = { key: 'mine', operator: 'Exists' };
const own = {
  selector: { matchLabels: { app: 'web' } },
  template: { ...template, spec: { ...template.spec, tolerations: [toleration] } },
};
const once = { ...own, completions: 1, parallelism: 1 };

test.each<[kind: string, group: string, spec: object]>([
  ['ReplicaSet', 'apps', { ...own, replicas: 1 }],
  ['Deployment', 'apps', { ...own, replicas: 1, strategy: { type: 'Recreate' } }],
  ['StatefulSet', 'apps', { ...own, replicas: 1 }],
  ['DaemonSet', 'apps', own],
  ['Job', 'batch', once],
  ['Job', 'batch', { ...once, completionMode: 'Indexed', backoffLimitPerIndex: 1 }],
  ['CronJob', 'batch', { schedule: '* * * * *', jobTemplate: { spec: once } }],
])('the pod of a %s has all that its template says (%#)', (kind, group, spec) => {
  const cluster = new FakeCluster();
  const loops = new Loops(cluster, [
    cronJobController,
    daemonSetController,
    deploymentController(settings),
    jobController,
    replicaSetController(settings),
    statefulSetController,
  ]);
  cluster.create('nodes', node('n1'));
  const metadata = { name: 'web', namespace: 'default' };
  cluster.create(`${kind.toLowerCase()}s.${group}`, { apiVersion: `${group}/v1`, kind, metadata, spec });
  cluster.advance(60_000);
  loops.settle();
  expect(cluster.all('pods')).toMatchObject([
    {
      metadata: { ...template.metadata, finalizers: expect.arrayContaining(template.metadata.finalizers) },
      spec: { ...template.spec, tolerations: expect.arrayContaining([toleration]) },
    },
  ]);
});
