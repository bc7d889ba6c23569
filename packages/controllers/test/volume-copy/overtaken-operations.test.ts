import { resources } from '@berth/api';
import { stackLabel } from '@berth/api/stack';
import { expect, test } from 'vitest';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { nodeMaintenanceController } from '../../src/index.ts';
import { stackMoveController } from '../../src/stack-move/stack-move-controller.ts';
import { CopyingCluster } from '../support/copying-cluster.ts';

const { nodeMaintenances, persistentVolumeClaims, stackMoves } = resources;

/** A stack with one volume on `a1`, whose standby copy is on the node `standby`. Later copies fail. */
function stack(annotations: Readonly<Record<string, string>> = {}) {
  const cluster = new CopyingCluster();
  cluster.edit('persistentvolumeclaims', 'default/data', ({ metadata }) => ({
    metadata: { ...metadata, labels: { [stackLabel]: 'default' } },
  }));
  cluster.annotate({ 'standby-interval': '1h', ...annotations });
  cluster.run(8);
  cluster.failing = 'first';
  const loops = new Loops(cluster, [stackMoveController, nodeMaintenanceController]);
  const run = (seconds: number): void => {
    for (let second = 0; second < seconds; second++) {
      loops.wakeDue();
      loops.settle();
      cluster.run(1);
    }
  };
  const request = (name: string, spec: object): void => {
    const metadata = { name, namespace: 'default' };
    cluster.create(stackMoves.resource, { metadata, spec: { stack: 'default', confirmed: true, ...spec } });
    run(3);
  };
  return {
    ...{ cluster, request, run },
    standby: /node (\w+)/.exec(cluster.condition('Standby'))?.[1] ?? '',
    statusOf: (name: string) => cluster.of(stackMoves).get(`default/${name}`)?.status,
    confirm: (name: string) =>
      cluster.edit(stackMoves.resource, `default/${name}`, ({ spec }) => ({ spec: { ...spec, confirmed: true } })),
  };
}

const superseded = { phase: 'Failed', reason: 'Superseded' };

test.each(['the same node', 'another node'])('a move that a failover to %s overtakes is superseded', (place) => {
  const { cluster, request, run, standby, statusOf } = stack();
  request('move', { mode: 'Move', node: place === 'the same node' ? standby : 'a2' });
  cluster.switchOff('a1');
  cluster.failing = undefined;
  request('failover', { mode: 'Failover' });
  run(30);
  const { lostSince, lostUntil } = statusOf('failover')?.volumes?.[0] ?? {};
  expect(statusOf('failover')).toMatchObject({ phase: 'Succeeded', volumes: [{ switched: true, lostSince }] });
  expect(statusOf('move')).toMatchObject({ ...superseded, volumes: [{ overtaken: true, lostSince, lostUntil }] });
  expect(statusOf('move')?.message).toContain(
    `to node ${standby}, and has lost all writes since ${lostSince} (at least`,
  );
  expect(statusOf('move')?.volumes?.[0]).not.toHaveProperty('switched');
  expect(cluster.nodeOf()).toBe(standby);
});

test('a move succeeds by its own switch, also after an earlier failover', () => {
  const { cluster, request, run, statusOf } = stack();
  cluster.switchOff('a1');
  cluster.failing = undefined;
  request('failover', { mode: 'Failover' });
  request('move', { mode: 'Move', node: 'a2' });
  run(30);
  expect(statusOf('move')).toMatchObject({ phase: 'Succeeded', volumes: [{ switched: true }] });
  expect(statusOf('move')?.volumes?.[0]).not.toHaveProperty('lostSince');
});

test.each([0, 30])('a move that another one redirects is superseded, if it notices after %i s', (seconds) => {
  const { cluster, request, run, standby, statusOf } = stack();
  request('move', { mode: 'Move', node: standby });
  cluster.annotate({ 'move-to': 'a2' });
  cluster.failing = undefined;
  cluster.run(seconds);
  run(30);
  expect(statusOf('move')).toMatchObject({ ...superseded, message: expect.stringContaining('data to node a2') });
  expect(cluster.nodeOf()).toBe('a2');
  const { annotations } = cluster.of(persistentVolumeClaims).get('default/data')?.metadata ?? {};
  expect(annotations?.['berth.dev/switched-by']).toBe('berth.dev/move-to=a2');
});

test('a plan whose volume has moved before the confirmation does not take that move for its own', () => {
  const { cluster, confirm, request, run, statusOf } = stack();
  request('move', { mode: 'Move', node: 'a2', confirmed: false });
  cluster.failing = undefined;
  cluster.annotate({ 'move-to': 'a2' });
  run(30);
  confirm('move');
  run(3);
  expect(statusOf('move')).toMatchObject(superseded);
});

test('a failover that the automatic one has overtaken is superseded, and its loss has a known end', () => {
  const { cluster, confirm, request, run, statusOf } = stack({ 'failover-after': '30s' });
  cluster.switchOff('a1');
  request('failover', { mode: 'Failover', confirmed: false });
  run(40);
  confirm('failover');
  cluster.annotate({ 'failover-from': 'a1' });
  run(3);
  expect(statusOf('failover')).toMatchObject({ ...superseded, volumes: [{ hadStopped: true }] });
  expect(cluster.condition('Moving')).toMatch(/^Superseded: .*a failover has taken .*\(at most 1 minute\)$/);
});

test('a failover from a node that never had the volume is rejected', () => {
  const { cluster, run } = stack();
  cluster.annotate({ 'failover-from': 'a2' });
  run(2);
  expect(cluster.condition('Moving')).toBe('Rejected: the volume is on node a1, not on node a2');
});

test('an automatic failover ends the move of a volume', () => {
  const { cluster, run, standby } = stack({ 'failover-after': '30s' });
  cluster.annotate({ 'move-to': standby });
  run(2);
  cluster.switchOff('a1');
  run(40);
  expect(cluster.condition('Moving')).toBe(
    `Superseded: the move was superseded: a failover takes the volume to node ${standby}`,
  );
});

test('a drain does not report a volume as moved that has failed over', () => {
  const { cluster, run } = stack({ 'failover-after': '30s' });
  const spec = { nodeName: 'a1', requester: 'User', action: 'Drain', drain: { moveVolumes: true } };
  cluster.create(nodeMaintenances.resource, { metadata: { name: 'drain' }, spec });
  run(3);
  cluster.switchOff('a1');
  run(40);
  expect(cluster.of(nodeMaintenances).get('drain')?.status).toMatchObject({
    phase: 'Failed',
    message: expect.stringMatching(/^the drain was superseded: a failover has taken claim default.data .* has lost/),
  });
});
