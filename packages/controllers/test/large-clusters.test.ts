import { formatTime, type Pod, type Stored } from '@berth/api';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/support/controllers/fake-cluster.ts';
import { node, pod, settings } from '../../../test/support/controllers/fixtures.ts';
import type { View } from '../src/controller.ts';
import { heartbeatFactor, serverLossDelayMs, serverTimeoutFactor } from '../src/large-clusters.ts';
import { evictionDelayMs } from '../src/node-lifecycle/eviction-rate.ts';
import { presenceOf } from '../src/pod-disconnection.ts';

test('at every size, a server gets at most 500 heartbeats a second, and its agents notice its loss within their grace', () => {
  for (let nodes = 1; nodes <= 20_000; nodes += 49) {
    for (const sessions of [Math.ceil(nodes / 3), nodes]) {
      const factor = heartbeatFactor(nodes, sessions);
      expect((sessions * 1_000) / (300 * factor)).toBeLessThanOrEqual(500);
      expect(1_200 * factor).toBeLessThan(1_000 * serverTimeoutFactor(nodes) + 2_000 + serverLossDelayMs(nodes));
    }
    expect(serverTimeoutFactor(nodes)).toBeLessThanOrEqual(4);
  }
  expect([heartbeatFactor(100, 100), serverTimeoutFactor(100), serverLossDelayMs(100)]).toEqual([1, 1, 0]);
});

/** The first 60 nodes have just been declared lost, and each has one marked pod. */
function withLostNodes(count: number) {
  const cluster = new FakeCluster();
  const names = Array.from({ length: count }, (_, at) => `n${1_000 + at}`);
  for (const name of names) {
    cluster.create('nodes', node(name));
    cluster.connect(name);
  }
  const lost = names.slice(0, 60);
  for (const name of lost) cluster.disconnect(name);
  cluster.advance(2_000);
  const lastTransitionTime = formatTime(cluster.now.wallMs);
  for (const nodeName of lost) {
    cluster.editStatus('nodes', nodeName, { conditions: [{ type: 'Ready', status: 'Unknown', lastTransitionTime }] });
    cluster.create('pods', pod(nodeName, { spec: { nodeName } }));
    const conditions = [{ type: 'berth.dev/Disconnected', status: 'True', lastTransitionTime }];
    cluster.editStatus('pods', `default/${nodeName}`, { conditions });
  }
  const replacedAfter = (ms: number): number => {
    cluster.advance(ms);
    return cluster
      .list<Stored<Pod>>('pods')
      .filter((each) => presenceOf(each, cluster, cluster.now, settings).kind === 'lost').length;
  };
  return { cluster, lost, replacedAfter };
}

test.each([
  { nodes: 100, replaced: [0, 60, 60, 60, 60] },
  { nodes: 101, replaced: [0, 25, 25, 50, 60] },
])('of 60 lost nodes among $nodes, the pods of $replaced are replaced', ({ nodes, replaced }) => {
  expect([999, 1, 4_999, 1, 5_000].map(withLostNodes(nodes).replacedAfter)).toEqual(replaced);
});

test('a node that returns before its turn has time to report its pods', () => {
  const { cluster, replacedAfter } = withLostNodes(300);
  expect(replacedAfter(3_000)).toBe(25);
  cluster.connect('n1059');
  cluster.editStatus('nodes', 'n1059', { conditions: [{ type: 'Ready', status: 'True' }] });
  expect([1_999, 1].map(replacedAfter)).toEqual([25, 26]);
});

test('all evictions share one order, until a session changes', () => {
  const { cluster, lost } = withLostNodes(200);
  const nodes = cluster.list('nodes');
  let [reads, version] = [0, 0];
  const view = {
    of: () => ({ list: () => nodes }),
    agentsConnectedSinceMs: () => cluster.connectedSinceMs,
    nodeSessionsVersion: () => version,
    nodeSession(name: string) {
      reads++;
      return cluster.nodeSession(name);
    },
  } as unknown as View;
  const delays = (of: View) => lost.map((name) => evictionDelayMs(name, 30_000, of, cluster.now));
  expect(delays(view)).toEqual(lost.map((_, at) => 28_000 + 10_000 * at));
  expect(reads).toBe(200);
  for (const { metadata } of nodes.slice(60, 150)) cluster.disconnect(metadata.name);
  version++;
  expect(delays(view)).toEqual(lost.map((_, at) => 128_000 + 100_000 * at));
});
