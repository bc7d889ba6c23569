import type { HPAScalingRules } from '@berth/api';
import { expect, test } from 'vitest';
import { limited } from '../../src/autoscaler/scaling-limits.ts';

const nowSeconds = 1_000;
const pods = (value: number) => ({ type: 'Pods', value, periodSeconds: 60 });
const percent = (value: number) => ({ type: 'Percent', value, periodSeconds: 60 });

/**
 * The count that ten pods can reach on the way to `wanted`. `changes` are earlier changes, each with its age in
 * seconds.
 */
function reached(rules: HPAScalingRules, wanted: number, changes: readonly (readonly [number, number])[] = []): number {
  const scaleTargetRef = { kind: 'Deployment', name: 'web' };
  const spec = { scaleTargetRef, maxReplicas: 100, behavior: { scaleUp: rules, scaleDown: rules } };
  const memory = {
    advice: wanted,
    past: [],
    changes: changes.map(([difference, ago]) => [difference, nowSeconds - ago] as const),
  };
  return limited(spec, memory, { current: 10, wanted }, nowSeconds).replicas;
}

test.each<[HPAScalingRules, number, number]>([
  [{ policies: [pods(3)] }, 7, 13],
  [{ policies: [percent(50)] }, 5, 15],
  // However small the percentage, it allows one pod.
  [{ policies: [percent(1)] }, 9, 11],
  [{ policies: [pods(3), percent(50)] }, 5, 15],
  [{ policies: [pods(3), percent(50)], selectPolicy: 'Min' }, 7, 13],
  [{ policies: [pods(3)], selectPolicy: 'Disabled' }, 10, 10],
])('with %j ten pods become at least %i and at most %i', (rules, least, most) => {
  expect([reached(rules, 1), reached(rules, 100)]).toEqual([least, most]);
});

test.each([
  [2, 59, 100, 11],
  [2, 60, 100, 13],
  [5, 59, 100, 10],
  [-2, 59, 1, 9],
  [-2, 60, 1, 7],
  [-5, 59, 1, 10],
])(
  'with a limit of three pods a minute, after a change by %i made %i s ago, scaling to %i reaches %i',
  (difference, ago, wanted, replicas) => {
    expect(reached({ policies: [pods(3)] }, wanted, [[difference, ago]])).toBe(replicas);
  },
);
