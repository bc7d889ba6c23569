import type { Deployment, Stored } from '@berth/api';
import type { HealthProblem } from '@berth/api/health';
import { expect, test } from 'vitest';
import { findingsOf } from '../src/page/model/application-health.ts';
import { type Application, applicationsOf, type Workloads } from '../src/page/model/applications.ts';
import { metadata, pod, template } from './objects.ts';

const web: Stored<Deployment> = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: metadata('web'),
  spec: { replicas: 3, selector: {}, template: template('web:2') },
};
const none: Workloads = {
  cronjobs: [],
  daemonsets: [],
  deployments: [],
  jobs: [],
  pods: [],
  replicasets: [],
  statefulsets: [],
};

const applicationWith = (pods: Workloads['pods']): Application =>
  applicationsOf({ ...none, deployments: [web], pods })[0] ?? expect.unreachable();

function problem(code: string, kind: string, name: string, more: Partial<HealthProblem> = {}): HealthProblem {
  return {
    code,
    severity: 'Warning',
    subject: { kind, namespace: 'shop', name },
    message: `${code} message`,
    action: `${code} action`,
    ...more,
  };
}

test("replicas with the same problem are one finding, with the server's remedy", () => {
  const waits = { reason: 'ImagePullBackOff', message: 'not found' };
  const application = applicationWith([
    pod('a', { owner: web }),
    pod('b', { owner: web, waits }),
    pod('c', { owner: web, waits }),
  ]);
  expect(findingsOf(application, [], [problem('ContainerFailing', 'Deployment', 'web', { pod: 'c' })])).toEqual([
    {
      health: 'bad',
      label: 'ImagePullBackOff',
      message: 'not found',
      pods: ['b', 'c'],
      action: 'ContainerFailing action',
    },
  ]);
});

test('the problems of the workload and of its own claims are listed, but not those of other objects', () => {
  const problems = [
    problem('ReplicasNotCreated', 'Deployment', 'web'),
    problem('RolledBack', 'StatefulSet', 'web'),
    problem('BackupFailed', 'PersistentVolumeClaim', 'data'),
    problem('ClaimLost', 'PersistentVolumeClaim', 'other'),
  ];
  expect(findingsOf(applicationWith([]), ['data'], problems).map(({ message }) => message)).toEqual([
    'ReplicasNotCreated message',
    'data: BackupFailed message',
  ]);
});

test("a workload that an operator's custom resource controls is an application", () => {
  const database = { apiVersion: 'example.com/v1', kind: 'Database', metadata: metadata('orders') };
  const found = applicationsOf({ ...none, pods: [pod('orders-1', { owner: database })] });
  expect(found.map(({ name, replicas }) => [name, replicas.length])).toEqual([['orders-1', 1]]);
});
