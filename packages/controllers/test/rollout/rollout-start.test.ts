import { expect, test } from 'vitest';
import { condition } from '../../../../test/support/controllers/fixtures.ts';
import { RunningWorkloads } from '../../../../test/support/controllers/running-workloads.ts';

const recreate = { replicas: 1, strategy: { type: 'Recreate' } };
const withoutSurge = { strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } } };

test.each([
  [recreate, ['v1']],
  [withoutSurge, ['v1', 'v1', 'v1']],
])('with %j, old pods keep serving until the dependencies of the new ones have been updated', (spec, serving) => {
  const running = new RunningWorkloads('Deployment');
  running.create('db');
  running.create('web', { dependsOn: 'db', spec });
  running.release('db', 'unready');
  running.release('web', 'v2');
  running.pass(30);
  expect(running.serving('web')).toEqual(serving);
  expect(condition(running.at('web'), 'Waiting')?.message).toContain(
    'deployment/db has not rolled out its current template',
  );
  running.release('db', 'v2');
  running.pass(30);
  expect(running.serving('web')).toEqual(serving.map(() => 'v2'));
});

test('a recreation is rolled back when automatic rollback is switched on together with the failing template', () => {
  const running = new RunningWorkloads('Deployment');
  running.create('web', { spec: recreate });
  running.cluster.edit(running.resource, 'default/web', ({ metadata }) => ({
    metadata: { ...metadata, annotations: { ...metadata.annotations, 'berth.dev/auto-rollback': '5s' } },
  }));
  running.release('web', 'crashing');
  running.pass(30);
  expect(running.serving('web')).toEqual(['v1']);
});
