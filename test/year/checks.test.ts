import { expect, test } from 'vitest';
import { checkCommands, checkOrders, checkSite } from './checks.ts';
import { announcedTimeMs, remedyIn } from './messages.ts';

const crash = `Berth cluster 1: 2 problems
Warning JobFailed, cronjob orders/report: it failed
    Run "berth logs job/report".
Critical WorkloadUnavailable, deployment orders/web: it crashes
    Run "berth describe deployment/web".`;
const end = 'Berth cluster 1: resolved\nResolved WorkloadUnavailable, deployment orders/web\nOthers continue.';

test.each([
  ['an answering site', true, [], undefined, 0],
  ['an outage whose cause was named', false, [crash], /orders\/web/, 0],
  ['an outage without a notification', false, [], /orders\/web/, 1],
  ['an outage with another cause', false, [crash], /Disk/, 1],
  ['an outage of which only an end was reported', false, [end], /orders\/web/, 1],
  ['a reported outage without a reason, as after a mistyped tag', false, [crash], undefined, 1],
])('the violations of %s', (_, answers, notifications, cause, violations) => {
  expect(checkSite({ answers, notifications, cause })).toHaveLength(violations);
});

const acknowledged = [1, 2, 3].map((id) => ({ key: `key-${id}`, id, startMs: 10 * id, endMs: 10 * id + 1 }));
const rows = (...ids: number[]) => ids.map((id) => [`key-${id}`, id] as const);
const restore = { startMs: 15, endMs: 25 };

test.each([
  ['all orders', rows(1, 2, 3, 4), [], undefined],
  ['an announced loss', rows(1, 3), [restore], undefined],
  ['a loss without an announcement', rows(1, 3), [], /^1 .* lost.* 2$/],
  ['a loss from before the backup', rows(3), [restore], /^1 .* lost.* 1$/],
  ['a loss after the restore', rows(1), [restore], /^1 .* lost.* 3$/],
  ['an order under another number', [...rows(1, 2), ['key-3', 4] as const], [], /^1 .* lost.* 3$/],
  ['no table, as after a backup without ./data', undefined, [{ startMs: 0, endMs: 99 }], /cannot be read/],
])('a database with %s', (_, stored, setAside, violation) => {
  expect(checkOrders({ acknowledged, stored, setAside })).toEqual(violation ? [expect.stringMatching(violation)] : []);
});

test('only a command that exited with 0 must have achieved its result', () => {
  const deploy = { command: 'deploy', code: 0, promised: { version: 2, files: ['a'], worker: undefined } };
  expect(checkCommands([{ ...deploy, observed: { version: 2, files: ['a'], other: 1 } }])).toEqual([]);
  expect(checkCommands([{ ...deploy, code: 1, observed: {} }])).toEqual([]);
  expect(checkCommands([{ ...deploy, observed: { version: 1, worker: 1 } }])).toEqual([
    'deploy exited with 0, but version is 1 instead of 2, files is absent instead of ["a"], worker is 1 instead of absent',
  ]);
});

test('the operator takes the remedy and the time from the message', () => {
  expect(remedyIn(crash, /orders\/web/)).toBe('berth describe deployment/web');
  expect(remedyIn('kept; `berth restore pvc/a` brings them back', /kept/)).toBe('berth restore pvc/a');
  expect(() => remedyIn(crash, /orders\/db/)).toThrow('expected a command');
  expect(announcedTimeMs('All writes since 1970-01-01T00:00:02Z are set aside: claim data.')).toBe(2_000);
  expect(announcedTimeMs('1 object will be restored as shown.')).toBeUndefined();
});
