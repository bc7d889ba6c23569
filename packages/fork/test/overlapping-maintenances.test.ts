import { resources } from '@berth/api';
import { expect, test, vi } from 'vitest';
import { applyAll } from '../../../test/support/fork/forked-state.ts';
import { MaintainedCluster, twoZones } from './maintained-cluster.ts';

const { drills, nodeMaintenances } = resources;
const state = await twoZones();
const open = async () => (await MaintainedCluster.open(state)).runReboots();

function drill(cluster: MaintainedCluster, ...steps: readonly object[]): Promise<void> {
  return cluster.create(drills, 'drill', { spec: { limits: { namespaces: ['shop'], nodes: 2 }, steps } });
}

test('a node that an administrator drains during its reboot stays cordoned', async () => {
  const cluster = await open();
  await cluster.create(resources.pods, 'solo', {
    spec: { nodeName: 'node-1', containers: [{ name: 'a', image: 'a:1' }] },
  });
  await cluster.requestReboot('node-1');
  await cluster.maintain('disk', 'node-1');
  await cluster.finishReboot('node-1');
  expect([cluster.cordoned, cluster.podsOn('node-1')]).toEqual([['node-1'], ['solo']]);
  await cluster.delete(nodeMaintenances, 'disk');
  expect(cluster.cordoned).toEqual([]);
});

test('a node that an administrator drains during a drill stays cordoned', async () => {
  const cluster = await open();
  await drill(cluster, { drain: { node: 'node-1' }, for: '30s' });
  await cluster.maintain('disk', 'node-1');
  await cluster.wait(30);
  expect(cluster.list(drills)[0]?.status?.phase).toBe('Passed');
  expect([cluster.cordoned, cluster.progress]).toEqual([['node-1'], { disk: 'Drained' }]);
});

test.each([
  ['drain', 'node-1', /^waiting: node node-1 has the maintenance drill-/],
  ['drain', 'node-3', /^waiting: another zone is disrupted: node node-3/],
  ['silence', 'node-3', /^waiting: another zone is disrupted: node node-3/],
])("the reboot of node-1 waits for a drill's %s of %s, and leaves no cordon", async (fault, node, waiting) => {
  const cluster = await open();
  await drill(cluster, { [fault]: { node }, for: '30s' });
  await cluster.requestReboot('node-1');
  expect(await cluster.rebootState()).toMatch(waiting);
  expect(cluster.cordoned).toEqual(fault === 'drain' ? [node] : []);
  await cluster.wait(30);
  await cluster.finishReboot('node-1');
  expect([cluster.cordoned, cluster.progress]).toEqual([[], {}]);
});

test.each(['drain', 'silence'])('a drill does not %s a node while one in another zone reboots', async (fault) => {
  const cluster = await open();
  await cluster.requestReboot('node-1');
  await drill(cluster, { [fault]: { node: 'node-3' }, for: '30s' });
  expect([cluster.cordoned, cluster.list(drills)[0]?.status?.faults]).toEqual([['node-1'], undefined]);
  await cluster.wait(60);
  expect(cluster.list(drills)[0]?.status?.message).toMatch(/^aborted: .* node-1 has the maintenance reboot-1-node-1$/);
  expect(cluster.progress).toEqual({ 'reboot-1-node-1': 'Drained' });
});

test.each(['drain', 'silence'])(
  'a drill that has waited does not %s a node that is no longer eligible',
  async (fault) => {
    const cluster = await open();
    await cluster.maintain('disk', 'node-1');
    await drill(cluster, { [fault]: { node: 'node-3' }, for: '30s' });
    const pod = {
      metadata: { name: 'other' },
      spec: { nodeName: 'node-3', containers: [{ name: 'a', image: 'a:1' }] },
    };
    await applyAll(cluster.fork, 'default', [{ apiVersion: 'v1', kind: 'Pod', ...pod }]);
    await cluster.delete(nodeMaintenances, 'disk');
    expect(cluster.list(drills)[0]?.status?.message).toContain('node node-3 is not eligible');
    expect([cluster.podsOn('node-3').includes('other'), cluster.progress]).toEqual([true, {}]);
  },
);

test('the faults of one drill do not wait for each other', async () => {
  const cluster = await open();
  await drill(cluster, { drain: { node: 'node-1' } }, { drain: { node: 'node-3' }, for: '30s' });
  expect(cluster.cordoned).toEqual(['node-1', 'node-3']);
});

test('a drained node reboots although other nodes are drained, and an uncordon waits for the reboot', async () => {
  const cluster = await open();
  await cluster.maintain('a', 'node-1');
  await cluster.maintain('b', 'node-3');
  await cluster.requestReboot('node-1');
  await cluster.setCordon('node-1', false);
  expect(cluster.cordoned).toEqual(['node-1', 'node-3']);
  await cluster.finishReboot('node-1');
  expect(cluster.cordoned).toEqual(['node-3']);
});

test('a node whose drain is blocked does not reboot, and is uncordoned after ten minutes', async () => {
  const cluster = await open();
  await cluster.create(resources.podDisruptionBudgets, 'all', { spec: { minAvailable: 8, selector: {} } });
  await cluster.requestReboot('node-1');
  expect(await cluster.rebootState()).toBe('draining');
  await cluster.wait(600);
  expect([await cluster.rebootState(), cluster.cordoned]).toEqual([expect.stringMatching(/^failed: .*had pods/), []]);
});

test('a node that does not return stays cordoned until a user uncordons it', async () => {
  const cluster = await open();
  await cluster.requestReboot('node-1');
  await cluster.wait(1_210);
  expect([cluster.cordoned, cluster.progress]).toEqual([['node-1'], {}]);
  await cluster.setCordon('node-1', false);
  await cluster.wait(70);
  expect(cluster.cordoned).toEqual([]);
});

test.each([true, false])('a reboot of an earlier release restores wasCordoned: %s', async (wasCordoned) => {
  const cluster = await open();
  await cluster.setCordon('node-1', true);
  await cluster.requestReboot('node-1', { phase: 'draining', wasCordoned });
  await cluster.finishReboot('node-1');
  expect(cluster.cordoned).toEqual(wasCordoned ? ['node-1'] : []);
});

test.each(['waiting', 'draining'])('a former leader cannot advance a %s reboot, and logs a warning', async (phase) => {
  const cluster = await MaintainedCluster.open(state);
  const { core, servers } = cluster.fork;
  const { leadership } = core.store.status();
  const fence = leadership.kind === 'leader' ? leadership.fence : expect.unreachable();
  const warn = vi.fn();
  servers.moveLeader();
  await cluster.wait(10);
  await cluster.runReboots({ fence, log: { ...core.log, warn } }).requestReboot('node-1', { phase });
  expect([await cluster.rebootState(), cluster.progress]).toEqual([phase, {}]);
  expect(warn).toHaveBeenCalled();
});
