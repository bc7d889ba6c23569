import { formatTime } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { beforeEach, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { cronJobController } from '../../src/cron-job/cron-job-controller.ts';

const resource = 'cronjobs.batch';
const key = 'default/report';
const minuteMs = 60_000;

let cluster: FakeCluster;
let loops: Loops;
beforeEach(() => {
  cluster = new FakeCluster();
  const startMs = parseTime('2026-03-01T10:00:30Z') ?? 0;
  cluster.now = { ...cluster.now, wallMs: startMs };
  loops = new Loops(cluster, [cronJobController]);
});

function create(spec: object): void {
  cluster.create(resource, {
    apiVersion: 'batch/v1',
    kind: 'CronJob',
    metadata: { name: 'report', namespace: 'default' },
    spec: { schedule: '*/5 * * * *', jobTemplate: { spec: { template: {} } }, ...spec },
  });
  loops.settle();
}

function pass(ms: number): void {
  cluster.advance(ms);
  loops.wakeAll(cronJobController, key);
  loops.settle();
}

function finish(name: string, type: 'Complete' | 'Failed' = 'Complete'): void {
  const ended = type === 'Complete' ? { completionTime: formatTime(cluster.now.wallMs) } : {};
  cluster.editStatus('jobs.batch', `default/${name}`, { conditions: [{ type, status: 'True' }], ...ended });
  loops.settle();
}

const jobNames = () => cluster.all('jobs.batch').map(({ metadata }) => metadata.name);

test('creates a Job at each scheduled time, and requeues for the next', () => {
  create({});
  expect(jobNames()).toEqual([]);
  expect(cronJobController.reconcile(cluster, key, cluster.now).requeueAfterMs).toBe(4.5 * minuteMs);
  pass(4.5 * minuteMs);
  expect(jobNames()).toEqual([`report-${(parseTime('2026-03-01T10:05:00Z') ?? 0) / minuteMs}`]);
  expect(cluster.at(resource, key).status).toMatchObject({ lastScheduleTime: '2026-03-01T10:05:00Z' });
  pass(minuteMs);
  expect(jobNames()).toHaveLength(1);
});

test('after a pause, only the last missed time is run', () => {
  create({});
  pass(3 * 60 * minuteMs);
  expect(jobNames()).toHaveLength(1);
  expect(cluster.at(resource, key).status).toMatchObject({ lastScheduleTime: '2026-03-01T13:00:00Z' });
});

test('a time past the starting deadline is skipped with an event', () => {
  create({ schedule: '0 * * * *', startingDeadlineSeconds: 60 });
  pass(90 * minuteMs);
  expect(jobNames()).toEqual([]);
  expect(cluster.events.map(({ reason }) => reason)).toContain('MissSchedule');
});

test.each([
  ['Allow', 2],
  ['Forbid', 1],
  ['Replace', 1],
])('with the policy %s a second time finds %i Jobs', (concurrencyPolicy, count) => {
  create({ concurrencyPolicy });
  pass(5 * minuteMs);
  const [first] = jobNames();
  pass(5 * minuteMs);
  expect(jobNames()).toHaveLength(count);
  expect(jobNames().includes(first ?? '')).toBe(concurrencyPolicy !== 'Replace');
});

test('old Jobs are deleted, except the last three successful ones and the last failed one', () => {
  create({});
  const made: string[] = [];
  for (let round = 0; round < 6; round += 1) {
    pass(5 * minuteMs);
    const name = jobNames().at(-1) ?? '';
    made.push(name);
    finish(name, round < 2 ? 'Failed' : 'Complete');
  }
  expect(jobNames()).toEqual([made[1], ...made.slice(3)]);
  expect(cluster.at(resource, key).status).toMatchObject({ lastSuccessfulTime: formatTime(cluster.now.wallMs) });
});

test.each([
  ['Complete', { successfulJobsHistoryLimit: 0 }],
  ['Failed', { failedJobsHistoryLimit: 0 }],
] as const)('no Job that is %s stays with %j, and its time is not served again', (how, limit) => {
  create(limit);
  pass(5 * minuteMs);
  finish(jobNames()[0] ?? '', how);
  expect(jobNames()).toEqual([]);
});

test('follows its time zone, including a daylight saving change', () => {
  const at = (text: string): number => parseTime(text) ?? 0;
  cluster.now = { ...cluster.now, wallMs: at('2026-03-28T23:00:00Z') };
  create({ schedule: '30 4 * * *', timeZone: 'Europe/Berlin' });
  // On this day the clock goes from 2 to 3: half past four is at 02:30 UTC, the day before at 03:30.
  const { requeueAfterMs = 0 } = cronJobController.reconcile(cluster, key, cluster.now);
  expect(cluster.now.wallMs + requeueAfterMs).toBe(at('2026-03-29T02:30:00Z'));
});

test('reports why a Job could not be created', () => {
  create({});
  cluster.advance(5 * minuteMs);
  const [write] = cronJobController.reconcile(cluster, key, cluster.now).writes;
  if (write === undefined) throw new Error('a creation was expected');
  const plan = cronJobController.rejected?.(cluster, key, cluster.now, {
    write,
    reason: 'Forbidden',
    message: 'no quota',
  });
  expect(plan?.writes).toMatchObject([
    { type: 'Warning', reason: 'FailedCreate', message: 'Error creating: no quota' },
  ]);
});

function edit(change: object): void {
  cluster.edit(resource, key, ({ spec }) => ({ spec: { ...spec, ...change } }));
  loops.settle();
}

test.each([
  [{ schedule: '0 0 29 2 *' }, { schedule: '0 11 * * *' }],
  [{ schedule: '0 13 * * *' }, { timeZone: 'Europe/Helsinki' }],
  [
    { schedule: '0 0 29 2 *', suspend: true },
    { schedule: '0 11 * * *', suspend: false },
  ],
])(
  '%j, changed with %j to a time that has just passed, starts nothing before that time comes again',
  (spec, change) => {
    create(spec);
    pass(90 * minuteMs);
    edit(change);
    pass(23 * 60 * minuteMs);
    expect(jobNames()).toEqual([]);
    pass(30 * minuteMs);
    expect(jobNames()).toHaveLength(1);
  },
);

test('a change of something else than the schedule does not lose a missed time', () => {
  create({ schedule: '0 11 * * *', suspend: true });
  pass(90 * minuteMs);
  edit({ suspend: false, failedJobsHistoryLimit: 5 });
  expect(jobNames()).toHaveLength(1);
});

test('@every counts from the creation, whenever the controller runs', () => {
  create({ schedule: '@every 90s' });
  pass(100_000);
  expect(cluster.at(resource, key).status).toMatchObject({ lastScheduleTime: '2026-03-01T10:02:00Z' });
  expect(cronJobController.reconcile(cluster, key, cluster.now).requeueAfterMs).toBe(80_000);
  pass(10 * minuteMs);
  expect(jobNames()).toHaveLength(2);
  expect(cluster.at(resource, key).status).toMatchObject({ lastScheduleTime: '2026-03-01T10:11:00Z' });
});

test.each(['created', 'run'])('a CronJob that was %s while the clock was far ahead runs at its next time', (what) => {
  const aheadMs = 400 * 24 * 60 * minuteMs;
  if (what === 'run') create({ successfulJobsHistoryLimit: 1 });
  cluster.advance(aheadMs);
  if (what === 'created') create({ successfulJobsHistoryLimit: 1 });
  pass(5 * minuteMs);
  finish(jobNames()[0] ?? '');
  pass(-aheadMs);
  expect(jobNames()).toHaveLength(1);
  pass(5 * minuteMs);
  const name = `report-${(parseTime('2026-03-01T10:10:00Z') ?? 0) / minuteMs}`;
  finish(name);
  expect(jobNames()).toEqual([name]);
  expect(cluster.at(resource, key).status).toMatchObject({ lastSuccessfulTime: formatTime(cluster.now.wallMs) });
  expect(cluster.events.map(({ reason }) => reason)).toContain('SawCompletedJob');
});
