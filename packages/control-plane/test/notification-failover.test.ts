import { healthProblem } from '@berth/api/health';
import { expect, test } from 'vitest';
import { payloadOf, printable } from '../src/notifications/notification-formats.ts';

const command = 'berth node failover n1';
const lost = {
  ...healthProblem('NodeNotReady', { kind: 'Node', name: 'n1' }, 'x'.repeat(500)),
  severity: 'Critical',
} as const;
const problems = [
  healthProblem('ZoneDown', { kind: 'Zone', name: 'z' }, '0 of 1 nodes are ready'),
  { ...lost, action: `Run "${command}". ${'y'.repeat(500)}` },
  ...Array.from({ length: 28 }, (_, index) =>
    healthProblem(
      'WorkloadUnavailable',
      { kind: 'Deployment', namespace: 'shop', name: `service-number-${index}` },
      'down',
    ),
  ),
];

test.each(['alertmanager', 'slack', 'text'] as const)('a full %s message keeps the failover of a node', (format) => {
  const alerts = problems.map((problem, index) => ({ key: `${index}`, problem: printable(problem), startMs: 0 }));
  const message = { kind: 'begun', atMs: 0, count: alerts.length, alerts, open: [] };
  expect(payloadOf(format, message as never, 'cluster').body).toContain(command);
});
