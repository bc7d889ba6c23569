import { FakeCluster, type Loose } from '../../../../test/support/controllers/fake-cluster.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { jobController } from '../../src/job/job-controller.ts';

export const resource = 'jobs.batch';
export const key = 'default/sums';

export interface World {
  readonly cluster: FakeCluster;
  readonly loops: Loops;
  readonly pods: () => readonly Loose[];
  readonly status: () => Readonly<Record<string, unknown>>;
}

export function create(cluster: FakeCluster, spec: object): void {
  const template = {
    metadata: { labels: { app: 'sums' } },
    spec: { containers: [{ name: 'c' }], restartPolicy: 'Never' },
  };
  cluster.create(resource, {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name: 'sums', namespace: 'default' },
    spec: {
      completions: 1,
      parallelism: 1,
      backoffLimit: 6,
      selector: { matchLabels: { app: 'sums' } },
      template,
      ...spec,
    },
  });
}

export function job(spec: object): World {
  const cluster = new FakeCluster();
  const loops = new Loops(cluster, [jobController]);
  create(cluster, spec);
  loops.settle();
  return {
    cluster,
    loops,
    pods: () =>
      cluster
        .all('pods')
        .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
        .filter(({ status }) => status?.phase !== 'Succeeded' && status?.phase !== 'Failed'),
    status: () => cluster.at(resource, key).status as Readonly<Record<string, unknown>>,
  };
}

export function end(
  { cluster, loops }: World,
  pod: Loose | undefined,
  phase: 'Succeeded' | 'Failed',
  exitCode = 1,
): void {
  const finishedAt = new Date(cluster.now.wallMs).toISOString().replace(/\.[0-9]+Z/, 'Z');
  const terminated = { exitCode: phase === 'Failed' ? exitCode : 0, finishedAt };
  cluster.editStatus('pods', `default/${pod?.metadata.name}`, {
    phase,
    containerStatuses: [{ name: 'c', state: { terminated } }],
  });
  loops.settle();
}

export function change({ cluster, loops }: World, changed: object): void {
  cluster.edit(resource, key, ({ spec }) => ({ spec: { ...spec, ...changed } }));
  loops.settle();
}

export const indexOf = (pod: Loose): string | undefined =>
  pod.metadata.annotations?.['batch.kubernetes.io/job-completion-index'];
export const indexesOf = ({ pods }: World): readonly (string | undefined)[] => pods().map(indexOf);
export const keyOf = (pod: Loose | undefined): string => `default/${pod?.metadata.name}`;

export const conditionsOf = ({ status }: World): readonly string[] =>
  ((status()['conditions'] ?? []) as readonly { type: string; status: string; reason: string }[])
    .filter((condition) => condition.status === 'True')
    .map(({ reason, type }) => `${type} ${reason}`);
