import type { Deployment, HorizontalPodAutoscaler, ReplicaSet, Service, Stored } from '@berth/api';
import { ingressMetrics } from '@berth/api/autoscaling';
import { expect, test } from 'vitest';
import { applicationsOf, readyText, servicesOf, type Workloads } from '../src/page/model/applications.ts';
import { summaryOf } from '../src/page/model/stacks.ts';
import { metadata, pod, template } from './objects.ts';

const none: Workloads = {
  cronjobs: [],
  daemonsets: [],
  deployments: [],
  jobs: [],
  pods: [],
  replicasets: [],
  statefulsets: [],
};
const selector = { matchLabels: { app: 'web' } };

const web: Stored<Deployment> = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: metadata('web'),
  spec: { replicas: 2, selector, template: template('web:2') },
};
const set: Stored<ReplicaSet> = {
  apiVersion: 'apps/v1',
  kind: 'ReplicaSet',
  metadata: metadata('web-1', { owner: web }),
  spec: { selector, template: template('web:2') },
};

function service(name: string, labels: Readonly<Record<string, string>> | undefined): Stored<Service> {
  const spec = { ports: [{ port: 80 }], ...(labels === undefined ? {} : { selector: labels }) };
  return { apiVersion: 'v1', kind: 'Service', metadata: metadata(name), spec } as Stored<Service>;
}

test('pods belong to their top-level owner, however many controllers are in between', () => {
  const pods = [pod('web-1-b', { owner: set }), pod('web-1-a', { owner: set }), pod('alone')];
  const found = applicationsOf({ ...none, deployments: [web], replicasets: [set], pods });
  expect(found.map(({ replicas, name, label }) => [label, name, replicas.map((replica) => replica.name)])).toEqual([
    ['Pod', 'alone', ['alone']],
    ['Deployment', 'web', ['web-1-a', 'web-1-b']],
  ]);
});

test('a Service belongs to an application if it selects its pods; one without a selector belongs to none', () => {
  const services = [service('front', { app: 'web' }), service('other', { app: 'shop' }), service('by-hand', undefined)];
  const found = applicationsOf({ ...none, deployments: [web] }).flatMap((each) => servicesOf(each, services));
  expect(found.map(({ metadata: { name } }) => name)).toEqual(['front']);
});

test('an application has the health of its worst replica, and is progressing while replicas are missing', () => {
  const health = (pods: Workloads['pods']) =>
    applicationsOf({ ...none, deployments: [web], replicasets: [set], pods })[0]?.health;
  const good = () => pod('good', { owner: set });
  expect(health([])).toBe('waiting');
  expect(health([good()])).toBe('waiting');
  expect(health([good(), good()])).toBe('good');
  expect(health([good(), pod('bad', { owner: set, waits: { reason: 'CrashLoopBackOff', message: '' } })])).toBe('bad');
});

test('a completed workload is shown as done, not ready', () => {
  const ready = { pod: pod('a'), name: 'a', label: 'Completed', health: 'ended', isReady: true } as const;
  expect(readyText({ replicas: [ready], wanted: 1 })).toBe('done');
  expect(readyText({ replicas: [{ ...ready, health: 'good' }, ready], wanted: 2 })).toBe('2 of 2 ready');
});

test('a workload without replicas sleeps if its autoscaler wakes it', () => {
  const textWith = (minReplicas: number) => {
    const metrics = [{ type: 'Pods', pods: { metric: { name: ingressMetrics.requestRate } } }];
    const spec = { scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' }, minReplicas, metrics };
    const autoscaler = { metadata: metadata('web'), spec } as unknown as HorizontalPodAutoscaler;
    const deployments = [{ ...web, spec: { ...web.spec, replicas: 0 } }];
    return applicationsOf({ ...none, deployments }, [autoscaler]).map((each) => `${each.health} ${readyText(each)}`);
  };
  expect([textWith(0), textWith(1)]).toEqual([['good Sleeping'], ['ended 0 of 0 ready']]);
});

test('applications are all healthy only if none waits for a replica', () => {
  expect(summaryOf([{ health: 'good' }, { health: 'ended' }])).toBe('2 applications, all healthy');
  expect(summaryOf([{ health: 'waiting' }])).toBe('1 application, 1 not ready');
  expect(summaryOf([{ health: 'waiting' }, { health: 'unknown' }])).toBe('2 applications, 1 unhealthy, 1 not ready');
});
