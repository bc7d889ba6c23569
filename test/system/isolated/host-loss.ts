import { beforeAll, expect, test } from 'vitest';
import { loseNodes, podsOn, readyCondition, untilLost, untilReadyNode } from '../scenarios/node-loss.ts';
import { untilEnginesAgree, untilServersAgree } from '../support/agreement.ts';
import type { Cluster } from '../support/cluster.ts';
import { containerRuns } from '../support/docker.ts';
import { guarantees, testTimeoutMs } from '../support/guarantees.ts';
import { spreadOver, webDeployment } from '../support/manifests.ts';
import { record } from '../support/measured-times.ts';
import { suiteNamespace } from '../support/namespace.ts';
import { isActive, isReady, nodeOf, untilPods, untilReady } from '../support/pod-status.ts';
import { untilWriteAcknowledged } from '../support/rejected-writes.ts';

const namespace = 'host-loss';
const withinMs = 60_000;

export function hostLoss(cluster: Cluster): void {
  const kubectl = suiteNamespace(cluster, namespace);
  const app = 'web';
  const untilOneState = async (): Promise<void> => {
    await untilReady(kubectl, namespace, { app, count: 6, withinMs });
    await untilEnginesAgree(cluster, namespace, withinMs);
  };

  beforeAll(async () => {
    const topologySpreadConstraints = [spreadOver('topology.kubernetes.io/zone', app)];
    await kubectl.apply(webDeployment({ name: app, replicas: 6, spec: { topologySpreadConstraints } }));
    await untilOneState();
  });

  test('power cut: its pods run elsewhere, the node is NotReady with a reason', async () => {
    const lost = await podsOn(kubectl, app, 'node-2');
    expect(lost).toHaveLength(2);
    const loss = { cluster, kubectl, namespace, app, count: 6, limitMs: testTimeoutMs(guarantees.hostLost) };
    record(guarantees.hostLost, await loseNodes(loss, ['node-2']));
    const node = await untilLost(cluster.kubectl, 'node-2', withinMs);
    expect(readyCondition(node)).toMatchObject({
      reason: 'NodeStatusUnknown',
      message: expect.stringMatching(/since/),
    });
    expect(await cluster.kubectl.run('get', 'node', 'node-2', '--no-headers')).toMatch(/ NotReady /);
    expect(await kubectl.run('get', 'pod', lost[0]?.metadata.name ?? '', '--no-headers')).toMatch(/ Unknown /);
  });

  test('power restored: the node is Ready, and six pods run without duplicates', async () => {
    await cluster.start('node-2');
    await untilReadyNode(cluster.kubectl, 'node-2', withinMs);
    await untilOneState();
  });

  test('a frozen host is marked unreachable; after it resumes, its containers are kept and surplus pods are deleted', async () => {
    const engine = cluster.engineOf('node-1');
    const before = containerRuns(await engine.runningOf({ namespace }));
    expect(before.length).toBeGreaterThan(0);
    await cluster.dev('freeze', 'node-1');
    await untilLost(cluster.kubectl, 'node-1', withinMs);
    await untilPods(kubectl, namespace, {
      app,
      what: 'six pods are Ready on other nodes than node-1',
      withinMs,
      condition: (pods) => pods.filter((pod) => isReady(pod) && isActive(pod) && nodeOf(pod) !== 'node-1').length === 6,
    });
    await cluster.dev('thaw', 'node-1');
    await untilReadyNode(cluster.kubectl, 'node-1', withinMs);
    await untilOneState();
    expect(containerRuns(await engine.runningOf({ namespace }))).toEqual(before);
  });

  test("when the leader's host freezes, another server is elected, and the old leader resumes as a follower", async () => {
    const leader = await cluster.leader();
    await cluster.dev('freeze', leader);
    const begin = performance.now();
    await untilWriteAcknowledged(kubectl, 'without-leader', withinMs);
    record({ what: "leader's host hangs -> write acknowledged by the others" }, performance.now() - begin);
    await cluster.dev('thaw', leader);
    await untilServersAgree(cluster, namespace, withinMs);
    expect(await kubectl.run('get', 'configmaps', '-o', 'name')).toContain('configmap/without-leader\n');
    await untilOneState();
  });
}
