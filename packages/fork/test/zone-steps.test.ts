import { zoneLabel } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { plan, stateOf } from '../../../test/support/fork/forked-state.ts';
import { RollingCluster } from './rolling-cluster.ts';

const annotations = { 'berth.dev/upgrade-domains': zoneLabel, 'berth.dev/upgrade-domain-order': 'dc-3' };
const bounded = (maxSurge: unknown, maxUnavailable: unknown) => ({
  annotations,
  spec: { strategy: { rollingUpdate: { maxSurge, maxUnavailable } } },
});
const canary = (steps: string) => ({
  annotations: { ...annotations, 'berth.dev/canary': steps, 'berth.dev/auto-rollback': '5s' },
});
const updateStrategy = { rollingUpdate: { maxUnavailable: 4 } };
/** Without the zone steps, the scheduler would put every new pod into this zone. */
const preference = { matchExpressions: [{ key: zoneLabel, operator: 'In', values: ['dc-2'] }] };
const drawnAway = {
  affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference }] } },
};

describe.each([
  ['a Deployment', { annotations }],
  ['a Deployment with a large surge', bounded('100%', 0)],
  ['a Deployment with a surge of one', bounded(1, 0)],
  ['a Deployment without surge', bounded(0, 4)],
  ['a canary', canary('5%:5s, 80%:5s')],
  ['a canary up to 100%', canary('50%:5s, 100%:5s')],
  ['blue/green', canary('100%:5s')],
  ['a StatefulSet', { kind: 'StatefulSet', annotations }],
  [
    'a parallel StatefulSet',
    { kind: 'StatefulSet', annotations, spec: { podManagementPolicy: 'Parallel', updateStrategy } },
  ],
  ['a DaemonSet', { kind: 'DaemonSet', annotations, spec: { updateStrategy } }],
] as const)('%s', (_title, web) => {
  test('keeps a failing revision in the first zone, and a good one ends with the initial spread', async () => {
    await using cluster = await RollingCluster.open(web);
    expect(cluster.spread('v1')).toEqual([2, 2, 2]);
    await cluster.release('bad', 60, drawnAway);
    await cluster.deletePod(cluster.pods('bad')[0]);
    await cluster.pass(60);
    await cluster.release('v2', 300);
    expect(cluster.visited).toMatchObject({ bad: ['dc-3'], v2: ['dc-3', 'dc-1', 'dc-2'] });
    expect([cluster.spread('v2'), cluster.served()]).toEqual([[2, 2, 2], '6 v2']);
  });

  test('does not replace a pod of a later zone with the failing revision', async () => {
    await using cluster = await RollingCluster.open(web);
    await cluster.release('bad', 60, drawnAway);
    await cluster.deletePod(cluster.pods('v1').find((pod) => cluster.zoneOf(pod) === 'dc-1'));
    await cluster.pass(60);
    expect(cluster.visited['bad']).toEqual(['dc-3']);
  });

  test.each(['dc-3', 'dc-2'])('finishes although %s is cordoned', async (zone) => {
    await using cluster = await RollingCluster.open(web);
    await cluster.cordon(zone, true);
    await cluster.release('v2', 300);
    expect(cluster.served()).toBe('6 v2');
  });
});

test('the restriction ends with the rollout', async () => {
  await using cluster = await RollingCluster.open({ annotations });
  await cluster.release('v2', 120);
  expect(cluster.pods('v2').map(({ spec }) => spec.affinity ?? spec.nodeSelector)).toEqual(Array(6).fill(undefined));
  await cluster.patch({ spec: { replicas: 9 } });
  await cluster.pass(30);
  expect(cluster.spread('v2')).toEqual([3, 3, 3]);
  expect((await plan(await stateOf(cluster.fork), { eachZone: true })).verdict).toBe('passed');
});

test('a zone that takes no pods is skipped, and updated when it returns', async () => {
  await using cluster = await RollingCluster.open({ annotations, spec: { minReadySeconds: 20 } });
  await cluster.cordon('dc-3', true);
  await cluster.release('v2', 10);
  await cluster.cordon('dc-3', false);
  await cluster.pass(200);
  expect([cluster.visited['v2'], cluster.spread('v2')]).toEqual([
    ['dc-1', 'dc-3', 'dc-2'],
    [2, 2, 2],
  ]);
});

test.each(['dc-3', 'dc-1'])('a rollout finishes if %s is lost during the first step', async (zone) => {
  await using cluster = await RollingCluster.open({ annotations, spec: { minReadySeconds: 40 } });
  await cluster.release('v2', 5);
  const { runs } = await plan(await stateOf(cluster.fork), { steps: [{ lose: { zone } }, { wait: '5m' }] });
  expect(runs).toMatchObject([{ findings: [], workloads: [{ readyAtEnd: 6, causes: [] }] }]);
});

test('the status names a full zone, and its pending pods leave with the step', async () => {
  await using cluster = await RollingCluster.open(canary('50%:manual'));
  await cluster.release('v2', 30, {
    containers: [{ name: 'web', image: 'v2', resources: { requests: { cpu: '3' } } }],
  });
  expect(cluster.status.message).toMatch(/^for a node for 1 new .* in topology.kubernetes.io\/zone=dc-3/);
  await cluster.cordon('dc-3', true);
  await cluster.pass(30);
  expect([cluster.spread('v2'), cluster.status.phase]).toEqual([[1, 0, 2], 'manual']);
});

test('a correction of a revision that is broken everywhere keeps the spread', async () => {
  await using cluster = await RollingCluster.open({ ...bounded(0, 6), annotations: {} });
  await cluster.release('bad', 60);
  const before = cluster.spread('bad');
  await cluster.patch({ metadata: { annotations }, spec: bounded(1, 3).spec });
  await cluster.release('v2', 120);
  expect(cluster.spread('v2')).toEqual(before);
});
