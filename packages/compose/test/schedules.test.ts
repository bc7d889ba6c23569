import type { CronJob, Job } from '@berth/api';
import { scheduleState } from '@berth/stack';
import { expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';

const file = (schedule: string, more = '') =>
  `services:\n  report:\n    image: a\n    x-berth-schedule: ${schedule}\n    ${more}`;
const cronJob = (schedule: string, more = '') => convert(file(schedule, more)).find<CronJob>('CronJob', 'report');

test('a scheduled service has the pod of a Job, and its runs neither overlap nor retry for ever', () => {
  const { spec } = convert('services: {report: {image: a, restart: on-failure}}').find<Job>('Job', 'report');
  expect(cronJob('0 3 * * *', 'restart: on-failure').spec).toMatchObject({
    timeZone: 'UTC',
    concurrencyPolicy: 'Forbid',
    jobTemplate: { spec: { backoffLimit: 3, template: spec.template } },
  });
});

test.each([
  ['0 3 * * *', '2026-07-02T03:00:00Z'],
  ['{cron: 0 3 * * *, timezone: Europe/Berlin}', '2026-07-02T01:00:00Z'],
  ['"@every 5h"', '2026-07-01T16:00:00Z'],
])('the next run of %s is at %s', (schedule, time) => {
  const object = { ...cronJob(schedule), status: { lastScheduleTime: '2026-07-01T11:00:00Z' } };
  expect(scheduleState(object, [], Date.UTC(2026, 6, 1, 12)).nextRunTime).toBe(time);
});

test.each([
  ['nightly', '', /:4:.*got "nightly": expected exactly 5 fields/],
  ['0 0 30 2 *', '', /:4:.*no date matches/],
  ['{timezone: UTC}', '', /:4:.*expected a cron schedule/],
  ['{cron: 0 3 * * *, timezone: Mars}', '', /:4:.*timezone.*got "Mars"/],
  ['{cron: 0 3 * * *, zone: UTC}', '', /:4:.*unknown key/],
  ['{cron: 0 3 * * *, timeout: soon}', '', /:4:.*timeout.*expected a duration/],
  ['{cron: 0 3 * * *, timeout: 0s}', '', /:4:.*timeout.*at least 1s/],
  ['0 3 * * *', 'ports: ["80:80"]', /:5:.*ports.*remove one/],
  ['0 3 * * *', 'x-berth-host: {host: a.test, port: 80}', /:5:.*x-berth-host.*remove one/],
  ['0 3 * * *', 'restart: always', /:5:.*use restart: "no"/],
  ['0 3 * * *', 'deploy: {mode: global}', /:5:.*remove the mode/],
  ['0 3 * * *', '\n  web: {image: a, depends_on: [report]}', /:4:.*web depends on this service/],
])('%s with %j is refused', (schedule, more, error) => {
  expect(convert(file(schedule, more)).errors.join('\n')).toMatch(error);
});
