import { formatTime } from '@berth/api';
import { type TimelineReason, timelineEvent, timelineEventsMax, timelineRetentionMs } from '@berth/api/timeline';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/support/controllers/fake-cluster.ts';
import { namesOf, settings } from '../../../test/support/controllers/fixtures.ts';
import { runTwice } from '../../../test/support/controllers/loops.ts';
import { eventExpiryController } from '../src/event-expiry.ts';

const controller = eventExpiryController(settings);
const key = controller.initialKeys?.[0] ?? '';

function event(cluster: FakeCluster, name: string, ageMs: number): void {
  cluster.create('events', {
    apiVersion: 'v1',
    kind: 'Event',
    metadata: { name, namespace: 'default', creationTimestamp: '2020-01-01T00:00:00Z' },
    lastTimestamp: formatTime(cluster.now.wallMs - ageMs),
  });
}

test('events are deleted an hour after their last occurrence, and the loop requeues for the next expiry', () => {
  const cluster = new FakeCluster();
  event(cluster, 'old', 3_600_000);
  event(cluster, 'young', 3_590_000);
  const plan = runTwice(cluster, controller, key);
  expect(namesOf(cluster.all('events'))).toEqual(['young']);
  expect(plan.requeueAfterMs).toBe(10_000);
  cluster.advance(10_000);
  runTwice(cluster, controller, key);
  expect(cluster.all('events')).toEqual([]);
});

test('a flood of expired events is deleted in bounded steps', () => {
  const cluster = new FakeCluster();
  for (let at = 0; at < 250; at += 1) event(cluster, `e${at}`, 4_000_000);
  const steps: number[] = [];
  for (let plan = controller.reconcile(cluster, key, cluster.now); plan.writes.length > 0;) {
    steps.push(plan.writes.length);
    cluster.apply(plan);
    plan = controller.reconcile(cluster, key, cluster.now);
  }
  expect(steps).toEqual([100, 100, 50]);
});

test('events that a finalizer keeps do not block the expiry of younger ones', () => {
  const cluster = new FakeCluster();
  const lastTimestamp = formatTime(cluster.now.wallMs - 5_000_000);
  for (let at = 0; at < 100; at += 1) {
    const metadata = { name: `kept-${at}`, namespace: 'default', finalizers: ['example.com/keep'] };
    cluster.create('events', { apiVersion: 'v1', kind: 'Event', metadata, lastTimestamp });
  }
  event(cluster, 'younger', 4_000_000);
  cluster.apply(controller.reconcile(cluster, key, cluster.now));
  runTwice(cluster, controller, key);
  expect(namesOf(cluster.all('events'))).not.toContain('younger');
});

function timelineEntry(cluster: FakeCluster, name: string, reason: TimelineReason, ageMs: number): void {
  const lastMs = cluster.now.wallMs - ageMs;
  const fact = { namespace: 'default', stack: 'shop', reason, text: '', firstMs: lastMs, lastMs, count: 1 };
  cluster.create('events', { ...timelineEvent(name, fact) });
}

const expireAll = (cluster: FakeCluster): void => {
  for (const each of controller.initialKeys ?? []) runTwice(cluster, controller, each);
};

test('the events of a timeline are kept for a week', () => {
  const cluster = new FakeCluster();
  timelineEntry(cluster, 'old', 'ReplicaCrashed', timelineRetentionMs);
  timelineEntry(cluster, 'young', 'ReplicaCrashed', timelineRetentionMs - 1_000);
  expireAll(cluster);
  expect(namesOf(cluster.all('events'))).toEqual(['young']);
});

test('at the limit of a namespace, frequent crashes displace only their own oldest', () => {
  const cluster = new FakeCluster();
  timelineEntry(cluster, 'lost', 'ServerLost', 86_400_000);
  for (let at = 0; at < timelineEventsMax; at += 1) timelineEntry(cluster, `crash-${at}`, 'ReplicaCrashed', at * 1_000);
  expireAll(cluster);
  const names = namesOf(cluster.all('events'));
  expect([names.length, names.includes('lost')]).toEqual([timelineEventsMax, true]);
  expect(names).not.toContain(`crash-${timelineEventsMax - 1}`);
});
