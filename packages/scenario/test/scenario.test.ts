import type { ApiObject, Stored } from '@berth/api';
import { expect, test } from 'vitest';
import { type Action, type Driver, parseDrill, runScenario, ScenarioAborted } from '../src/index.ts';

const drill = (spec: object) =>
  parseDrill({ apiVersion: 'berth.dev/v1', kind: 'Drill', metadata: { name: 'd' }, spec });

test('a drill file is parsed with its durations, checks, limits and assumptions', () => {
  const parsed = drill({
    seed: 42,
    steps: [
      { lose: { zone: 'eu-2' }, for: '2m' },
      { settle: '1m' },
      { chaos: { faults: ['lose-node'], every: '20s' }, for: '10m' },
    ],
    checks: [
      { endpointGap: { service: 'shop/web', atMost: '5s' } },
      { budgetsHold: { namespace: 'shop' }, severity: 'warning' },
    ],
    limits: { namespaces: ['shop'], nodes: '35%', duration: '15m' },
    assume: [{ image: 'web:42', readyAfter: '20s' }],
  });
  expect(parsed).toEqual({
    name: 'd',
    seed: 42,
    steps: [
      { kind: 'action', action: { kind: 'lose', target: { kind: 'zone', name: 'eu-2' } }, forMs: 120_000 },
      { kind: 'settle', limitMs: 60_000 },
      { kind: 'chaos', faults: ['lose-node'], everyMs: 20_000, concurrent: 1, forMs: 600_000 },
    ],
    checks: [
      { kind: 'endpointGap', severity: 'failure', namespace: 'shop', name: 'web', limitMs: 5_000 },
      { kind: 'budgetsHold', severity: 'warning', namespace: 'shop' },
    ],
    limits: { namespaces: ['shop'], nodes: '35%', durationMs: 900_000 },
    assume: [{ image: 'web:42', readyAfterMs: 20_000 }],
  });
});

test.each([
  [{ steps: [] }, 'spec.steps: expected at least one step, got []'],
  [{ steps: [{ loose: {} }] }, 'spec.steps[0].loose: unknown field'],
  [{ steps: [{ lose: { zone: 'a', node: 'b' } }] }, 'spec.steps[0].lose: expected exactly one of zone, node, server'],
  [{ steps: [{ wait: 5 }] }, 'spec.steps[0].wait: expected a duration such as 20s or 5m, got 5'],
  [{ steps: [{ delete: 'pod/a', for: '1s' }] }, 'spec.steps[0].for: expected no duration'],
  [{ steps: [{ wait: '1s' }], limits: { nodes: '120%' } }, 'spec.limits.nodes: expected a number or a percentage'],
])('an invalid drill names its field: %j', (spec, message) => {
  expect(() => drill(spec)).toThrow(message);
});

/** Ten nodes without pods. It records its actions and how many faults last at once. */
function recordingDriver(abortAtMs = Number.POSITIVE_INFINITY) {
  const record = { actions: [] as Action[], active: 0, mostActive: 0 };
  let nowMs = 0;
  const driver: Driver = {
    quietMs: 1_000,
    unsupported: (kind) => (kind === 'cut' ? 'it has no links' : undefined),
    nowMs: () => nowMs,
    async wait(limitMs, isDone) {
      if (isDone?.() !== true) nowMs += limitMs;
      if (nowMs > abortAtMs) throw new ScenarioAborted('a real fault occurred');
    },
    async observe(listener) {
      for (let index = 0; index < 10; index++)
        listener({ kind: 'put', resource: 'nodes', object: { metadata: { name: `n${index}` } } as Stored<ApiObject> });
      return new DisposableStack();
    },
    async perform(action) {
      record.actions.push(action);
      record.mostActive = Math.max(record.mostActive, ++record.active);
      return { effects: [], heal: async () => void record.active-- };
    },
  };
  return { driver, record };
}

test('chaos follows its seed and stays within the limit on nodes', async () => {
  const run = async (seed: number) => {
    const { driver, record } = recordingDriver();
    const steps = [{ chaos: { faults: ['lose-node', 'drain-node'], every: '10s', concurrent: 5 }, for: '1m' }];
    expect((await runScenario(driver, drill({ seed, steps, limits: { nodes: '25%' } }))).grade).toBe('A');
    return record;
  };
  const first = await run(1);
  expect(first).toMatchObject({ active: 0, mostActive: 2, actions: { length: 12 } });
  expect(await run(1)).toEqual(first);
  expect(await run(2)).not.toEqual(first);
});

test('an aborted scenario heals its faults and gets the grade F', async () => {
  const { driver, record } = recordingDriver(5_000);
  const report = await runScenario(driver, drill({ steps: [{ lose: { node: 'n1' } }, { wait: '1m' }] }));
  expect(report).toMatchObject({ grade: 'F', findings: [{ message: 'aborted: a real fault occurred' }] });
  expect(record).toMatchObject({ active: 0, mostActive: 1 });
});

test('a step that the driver cannot perform is rejected before the first step', async () => {
  const { driver, record } = recordingDriver();
  const scenario = drill({ steps: [{ lose: { node: 'n1' } }, { cut: { zone: 'a' } }] });
  await expect(runScenario(driver, scenario)).rejects.toThrow('steps[1]: cut is not possible here: it has no links');
  expect(record.actions).toEqual([]);
});
