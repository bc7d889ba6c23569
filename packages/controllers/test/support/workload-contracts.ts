import type { CronJobStatus, JobStatus } from '@berth/api';
import { expect } from 'vitest';
import type { FakeCluster, Loose } from '../../../../test/support/controllers/fake-cluster.ts';
import { condition, namesOf, settings } from '../../../../test/support/controllers/fixtures.ts';
import type { Controller } from '../../src/controller.ts';
import { cronJobController } from '../../src/cron-job/cron-job-controller.ts';
import { daemonSetController } from '../../src/daemon-set/daemon-set-controller.ts';
import { deploymentController } from '../../src/deployment/deployment-controller.ts';
import { disruptionBudgetController } from '../../src/disruption/disruption-budget-controller.ts';
import { jobController } from '../../src/job/job-controller.ts';
import { replicationControllerOwner } from '../../src/replica-set/replica-owner.ts';
import { replicaSetController } from '../../src/replica-set/replica-set-controller.ts';
import { statefulSetController } from '../../src/stateful-set/stateful-set-controller.ts';
import { type ChaosCluster, nodeNames, type Random } from './chaos-cluster.ts';

/** The guarantees of a workload kind, whatever happens. */
export interface Contract {
  readonly resource: string;
  readonly kind: string;
  readonly apiVersion: string;
  readonly controllers: readonly Controller[];
  /** A random desired state. `fixed` determines the immutable fields. */
  desiredState(random: Random, fixed: number): DesiredState;
  /** Creates other objects, and installs checks that run at every step. */
  prepare?(chaos: ChaosCluster, fixed: number): void;
  /** Spec fields without which the workload would never converge. */
  readonly finalSpec?: object;
}

interface DesiredState {
  readonly spec: object;
  /** The fewest pods that must stay ready when a loop or an eviction deletes a ready pod. */
  readonly leastReady: number;
  /** Whether a pod may be deleted regardless of how few are ready. */
  isSpare?(pod: Loose, ready: readonly Loose[]): boolean;
  atEnd(chaos: ChaosCluster, workload: Loose): void;
}

const selector = { matchLabels: { app: 'web' } };

function template(image: string, label = 'web', more: object = {}): object {
  const tolerations = [{ key: 'repair', operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 3 }];
  return { metadata: { labels: { app: label } }, spec: { containers: [{ name: 'c', image }], tolerations, ...more } };
}

const jobTemplate = template('job', 'job', { restartPolicy: 'Never' });

function expectReplicas(pods: readonly Loose[], count: number, image: string): void {
  expect(pods.map(({ spec }) => spec.containers?.[0]?.image)).toEqual(Array.from({ length: count }, () => image));
}

/** The current template is the newest revision, and the history is within its limit. */
function expectHistory(cluster: FakeCluster, image: string, most: number): void {
  const revisions = cluster
    .list<Loose & { revision: number }>('controllerrevisions.apps')
    .toSorted((left, right) => left.revision - right.revision);
  expect(JSON.stringify(revisions.at(-1))).toContain(image);
  expect(revisions.length).toBeLessThanOrEqual(most);
}

const deployment: Contract = {
  resource: 'deployments.apps',
  kind: 'Deployment',
  apiVersion: 'apps/v1',
  controllers: [deploymentController(settings), replicaSetController(settings)],
  desiredState(random) {
    const [replicas, image, maxUnavailable] = [random.roll(6), `image:${random.roll(3)}`, random.roll(2)];
    const strategy = { type: 'RollingUpdate', rollingUpdate: { maxSurge: 1 + random.roll(2), maxUnavailable } };
    return {
      spec: { replicas, selector, template: template(image), strategy },
      leastReady: replicas - maxUnavailable,
      atEnd: ({ pods }) => expectReplicas(pods, replicas, image),
    };
  },
};

const statefulSet: Contract = {
  resource: 'statefulsets.apps',
  kind: 'StatefulSet',
  apiVersion: 'apps/v1',
  controllers: [statefulSetController],
  desiredState(random, fixed) {
    const [replicas, image, maxUnavailable] = [random.roll(5), `image:${random.roll(3)}`, 1 + random.roll(2)];
    const [start, partition, isOrdered] = [fixed % 3, random.pick([0, 0, 1]), fixed % 2 === 0];
    return {
      spec: {
        replicas,
        selector,
        serviceName: 'web',
        ordinals: { start },
        revisionHistoryLimit: 0,
        podManagementPolicy: isOrdered ? 'OrderedReady' : 'Parallel',
        updateStrategy: { rollingUpdate: { maxUnavailable, partition } },
        volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: {} }],
        template: template(image),
      },
      leastReady: replicas - maxUnavailable,
      isSpare: ({ metadata }) => !isOrdered && metadata.name >= `web-${start + replicas}`,
      atEnd({ cluster, pods }, workload) {
        const names = Array.from({ length: replicas }, (_, at) => `web-${start + at}`);
        expect(namesOf(pods)).toEqual(names);
        expect(namesOf(cluster.all('persistentvolumeclaims')).slice(0, replicas)).toEqual(
          names.map((name) => `data-${name}`),
        );
        expectReplicas(pods.slice(partition), Math.max(0, replicas - partition), image);
        expectHistory(cluster, image, 1 + 2 * partition);
        const isHeldBack = pods.some(({ spec }) => spec.containers?.[0]?.image !== image);
        expect(condition(workload, 'Waiting')?.reason).toBe(isHeldBack ? 'Partition' : undefined);
      },
    };
  },
};

const daemonSet: Contract = {
  resource: 'daemonsets.apps',
  kind: 'DaemonSet',
  apiVersion: 'apps/v1',
  controllers: [daemonSetController],
  desiredState(random, fixed) {
    const [image, maxUnavailable] = [`image:${random.roll(3)}`, fixed % 3];
    const rollingUpdate = { maxUnavailable, maxSurge: maxUnavailable === 0 ? 1 : 0 };
    return {
      spec: { selector, template: template(image), updateStrategy: { rollingUpdate }, revisionHistoryLimit: 1 },
      leastReady: nodeNames.length - maxUnavailable,
      isSpare: (pod, ready) => ready.some(({ spec }) => spec.nodeName === pod.spec.nodeName),
      atEnd({ cluster, pods }, workload) {
        expect(pods.map(({ spec: { nodeName } }) => nodeName).sort()).toEqual(nodeNames);
        expectReplicas(pods, nodeNames.length, image);
        expectHistory(cluster, image, 2);
        expect(condition(workload, 'Waiting')).toBeUndefined();
      },
    };
  },
};

const job: Contract = {
  resource: 'jobs.batch',
  kind: 'Job',
  apiVersion: 'batch/v1',
  controllers: [jobController],
  finalSpec: { suspend: false },
  desiredState(random, fixed) {
    const completions = 1 + (fixed % 5);
    return {
      spec: {
        completions,
        completionMode: fixed % 2 === 0 ? 'Indexed' : 'NonIndexed',
        backoffLimit: 100,
        selector: { matchLabels: { app: 'job' } },
        template: jobTemplate,
        parallelism: 1 + random.roll(3),
        suspend: random.roll(4) === 0,
      },
      leastReady: 0,
      atEnd({ cluster, pods, mode }, workload) {
        const { failed, succeeded } = workload.status as JobStatus;
        expect([pods, succeeded, condition(workload, 'Complete')?.status]).toEqual([[], completions, 'True']);
        expect(cluster.all('pods').flatMap(({ metadata }) => metadata.finalizers ?? [])).toEqual([]);
        if (mode === 'calm') expect(failed, 'pods that the Job itself deletes do not count as failed').toBeUndefined();
      },
    };
  },
};

const policies = ['Allow', 'Forbid', 'Replace'];

const cronJob: Contract = {
  resource: 'cronjobs.batch',
  kind: 'CronJob',
  apiVersion: 'batch/v1',
  controllers: [cronJobController, jobController],
  finalSpec: { suspend: true },
  prepare(chaos, fixed) {
    const { cluster } = chaos;
    const made = new Set<string>();
    chaos.longestWaitMs = 70_000;
    cluster.onChange((resource, before, after) => {
      if (resource !== 'jobs.batch' || before !== undefined || after === undefined) return;
      expect(made, 'each scheduled time creates one Job').not.toContain(after.metadata.name);
      made.add(after.metadata.name);
      const working = cluster.all(resource).filter((each) => condition(each, 'Complete') === undefined);
      if (policies[fixed % 3] !== 'Allow') expect(working).toHaveLength(1);
    });
  },
  desiredState(random, fixed) {
    const kept = 1 + random.roll(2);
    return {
      spec: {
        schedule: random.pick(['* * * * *', '* * * * *', '*/2 * * * *']),
        concurrencyPolicy: policies[fixed % 3],
        successfulJobsHistoryLimit: kept,
        jobTemplate: { spec: { backoffLimit: 100, template: jobTemplate } },
      },
      leastReady: 0,
      atEnd({ cluster, pods }, { status }) {
        expect([pods, (status as CronJobStatus | undefined)?.active]).toEqual([[], undefined]);
        expect(cluster.all('jobs.batch').length).toBeLessThanOrEqual(kept);
      },
    };
  },
};

/** Its pods are evicted whenever their budget allows it. */
const replicationController: Contract = {
  resource: 'replicationcontrollers',
  kind: 'ReplicationController',
  apiVersion: 'v1',
  controllers: [replicaSetController(settings, replicationControllerOwner), disruptionBudgetController],
  prepare({ cluster }, fixed) {
    const metadata = { name: 'web', namespace: 'default' };
    cluster.create('poddisruptionbudgets.policy', { metadata, spec: { selector, minAvailable: 1 + (fixed % 2) } });
  },
  desiredState(random, fixed) {
    const [replicas, minAvailable] = [2 + random.roll(3), 1 + (fixed % 2)];
    return {
      spec: { replicas, selector: selector.matchLabels, template: template('image') },
      leastReady: minAvailable,
      atEnd({ cluster, pods }) {
        expectReplicas(pods, replicas, 'image');
        const status = { currentHealthy: replicas, disruptionsAllowed: replicas - minAvailable };
        expect(cluster.all('poddisruptionbudgets.policy')).toMatchObject([{ status }]);
      },
    };
  },
};

export const contracts: readonly Contract[] = [deployment, statefulSet, daemonSet, job, cronJob, replicationController];
