import { resources, switchReason, volumeAccess } from '@berth/api';
import { volumeCopiesOf } from '@berth/api/volume-copy';
import { describe, expect, test } from 'vitest';
import { CopyingCluster } from '../support/copying-cluster.ts';

const copies = (cluster: CopyingCluster, name = 'data') => volumeCopiesOf(cluster.volume(name));
const pod = (cluster: CopyingCluster) => cluster.of(resources.pods).get('default/db');
const state = (cluster: CopyingCluster) => switchReason(volumeAccess(cluster.volume())) ?? `is on ${cluster.nodeOf()}`;

function withStandby(annotations: Readonly<Record<string, string>> = {}): CopyingCluster {
  const cluster = new CopyingCluster();
  cluster.annotate({ 'standby-interval': '10m', ...annotations });
  cluster.run(10);
  return cluster;
}

describe('a failover does not start', () => {
  const fenced = () => withStandby({ 'failover-after': '30s' });

  test('before a new leader has itself observed the whole time', () => {
    const cluster = fenced();
    cluster.setReachable('a1', false);
    cluster.run(20);
    cluster.now = { ...cluster.now, observingSinceMonotonicMs: cluster.now.monotonicMs };
    cluster.run(29);
    expect(state(cluster)).toBe('is on a1');
    cluster.run(4);
    expect(state(cluster)).toBe('is on b1');
  });

  test('while the node has a session, or is ready without one', () => {
    const [connected, ready] = [fenced(), fenced()];
    connected.editStatus('nodes', 'a1', { conditions: [{ type: 'Ready', status: 'Unknown' }] });
    ready.disconnect('a1');
    for (const cluster of [connected, ready]) cluster.run(60);
    expect([connected, ready].map(state)).toEqual(['is on a1', 'is on a1']);
  });

  test('before the time that the node has confirmed, although the claim now asks for less', () => {
    const cluster = withStandby({ 'failover-after': '100s' });
    cluster.setReachable('a1', false);
    cluster.annotate({ 'failover-after': '30s', 'failover-from': 'a1' });
    cluster.run(99);
    expect(state(cluster)).toBe('is on a1');
  });

  test("while the standby's node is not ready", () => {
    const cluster = fenced();
    for (const name of ['a1', 'b1']) cluster.setReachable(name, false);
    cluster.run(60);
    expect(state(cluster)).toBe('is on a1');
  });

  test('before the agent of a removed node could stop its pods', () => {
    const cluster = withStandby();
    cluster.switchOff('a1');
    cluster.removeNode('a1');
    cluster.run(9);
    expect(state(cluster)).toBe('is on a1');
    cluster.run(4);
    expect(state(cluster)).toBe('is on b1');
  });

  test('for a request that names another node, or that was made while the node was ready', () => {
    const cluster = withStandby();
    cluster.annotate({ 'failover-from': 'a1' });
    cluster.run(3);
    cluster.switchOff('a1');
    cluster.run(10);
    cluster.annotate({ 'failover-from': 'c1' });
    cluster.run(10);
    expect(state(cluster)).toBe('is on a1');
  });

  test('while a move is being committed', () => {
    const cluster = fenced();
    const attempt = { id: 'final', startedMs: 0, endedMs: 1 };
    const move = { claim: 'data', target: { nodeName: 'c1', directory: 'moved' }, phase: 'Committing', attempt };
    cluster.switchOff('a1');
    cluster.advance(60_000);
    cluster.record({ move });
    for (let round = 0; round < 3; round += 1) cluster.reconcileStandby();
    expect(state(cluster)).toBe('is moving to node c1');
  });
});

test('a node that returns during a failover stops its pod before the volume is switched', () => {
  const cluster = withStandby();
  cluster.record({ standby: { ...copies(cluster).standby, isFailingOver: true } });
  cluster.loops.settle();
  expect([state(cluster), pod(cluster)?.spec.nodeName]).toEqual(['is failing over to node b1', 'a1']);
  cluster.run(4);
  expect(state(cluster)).toBe('is on b1');
});

describe("while the volume's node is away, the standby copy is kept", () => {
  const deleteRetainedClaim = (cluster: CopyingCluster) => {
    cluster.edit('persistentvolumes', 'pv-data', ({ spec }) => ({
      spec: { ...spec, persistentVolumeReclaimPolicy: 'Retain' },
    }));
    cluster.edit('persistentvolumeclaims', 'default/data', ({ metadata }) => ({
      metadata: { ...metadata, finalizers: [] },
    }));
    cluster.delete('persistentvolumeclaims', 'default/data');
  };

  test.each<[string, (cluster: CopyingCluster) => void]>([
    ['its annotation is removed', (cluster) => cluster.annotate({ 'standby-interval': undefined })],
    ['another zone is requested', (cluster) => cluster.annotate({ 'standby-zone': 'c' })],
    ['the claim of a retained volume is deleted', deleteRetainedClaim],
  ])('although %s', (_title, change) => {
    const cluster = withStandby();
    cluster.switchOff('a1');
    change(cluster);
    cluster.run(10);
    expect(cluster.nodes.get('b1')?.disk.size).toBe(1);
  });
});

test('the copy stays recorded while the agent of its deleted Node is connected', () => {
  const cluster = withStandby();
  cluster.delete('nodes', 'b1');
  cluster.reconcileStandby();
  expect(copies(cluster).standby?.complete).toBeDefined();
});

describe('a move', () => {
  function verifying(claims: readonly string[]): CopyingCluster {
    const cluster = new CopyingCluster(claims);
    cluster.annotate({ 'move-to': 'b1' });
    for (let second = 0; second < 20 && copies(cluster).move?.phase !== 'Verifying'; second += 1) cluster.run(1);
    const { move } = copies(cluster);
    cluster.record({ move: { ...move, attempt: { ...move?.attempt, endedMs: cluster.now.wallMs } } });
    return cluster;
  }

  test('does not switch to a target that was lost after the verification', () => {
    const cluster = verifying(['data']);
    cluster.switchOff('b1');
    cluster.loops.settle();
    expect(state(cluster)).toBe('is on a1');
  });

  test('switches no volume before all are verified', () => {
    const cluster = verifying(['data', 'logs']);
    cluster.loops.settle();
    expect([cluster.nodeOf('data'), cluster.nodeOf('logs')]).toEqual(['a1', 'a1']);
  });

  test('does not take over the fence that the old node has confirmed', () => {
    const cluster = withStandby({ 'failover-after': '30s' });
    cluster.annotate({ 'move-to': 'a2' });
    for (let second = 0; second < 20 && cluster.nodeOf() === 'a1'; second += 1) cluster.run(1);
    cluster.setReachable('a2', false);
    cluster.run(60);
    expect(state(cluster)).toBe('is on a2');
  });
});
