import { expect, test } from 'vitest';
import { loseNodes, podsOn, readyCondition, untilLost, untilReadyNode } from '../scenarios/node-loss.ts';
import type { Cluster } from '../support/cluster.ts';
import { containerRuns, Docker } from '../support/docker.ts';
import { guarantees, testTimeoutMs } from '../support/guarantees.ts';
import { spreadOver, webDeployment } from '../support/manifests.ts';
import { record } from '../support/measured-times.ts';
import { suiteNamespace } from '../support/namespace.ts';
import { containerIds, isActive, isReady, nodeOf, untilPods, untilReady } from '../support/pod-status.ts';
import { until } from '../support/waiting.ts';

const namespace = 'node-loss';
const victim = 'node-2';

export function nodeLoss(cluster: Cluster): void {
  const kubectl = suiteNamespace(cluster, namespace);
  const docker = new Docker();
  const app = 'web';
  const untilSixReady = () => untilReady(kubectl, namespace, { app, count: 6, withinMs: 60_000 });

  test('when an agent is killed and restarted at once, no container is restarted and no pod is replaced', async () => {
    const spread = {
      topologySpreadConstraints: [
        spreadOver('topology.kubernetes.io/zone', app),
        spreadOver('kubernetes.io/hostname', app),
      ],
    };
    await kubectl.apply(webDeployment({ name: app, replicas: 6, spec: spread }));
    const pods = await untilSixReady();
    const before = containerRuns(await docker.runningOf({ namespace }));
    await cluster.killProcess(victim);
    await cluster.start(victim);
    // The node stays Ready for a moment without an agent, but only a reconnected agent serves logs.
    const own = pods.find((pod) => nodeOf(pod) === victim)?.metadata.name ?? '';
    await until({
      what: `the new agent of ${victim} answers`,
      withinMs: 30_000,
      poll: () => kubectl.run('logs', own),
      condition: (log) => log.includes('serving'),
    });
    await untilReadyNode(cluster.kubectl, victim, 20_000);
    expect(containerIds(await untilSixReady())).toEqual(containerIds(pods));
    // If the agent was slow to start, its pods have been replaced. The replacements are deleted again.
    await until({
      what: 'exactly the same containers run, without restarts',
      withinMs: 30_000,
      poll: async () => containerRuns(await docker.runningOf({ namespace })),
      condition: (runs) => String(runs) === String(before),
    });
  });

  test('when an agent stays down, its pods are replaced elsewhere and the node is NotReady with a reason', async () => {
    const lost = await podsOn(kubectl, app, victim);
    expect(lost.length).toBeGreaterThan(0);
    await cluster.killProcess(victim);
    const node = await untilLost(cluster.kubectl, victim, 30_000);
    expect(readyCondition(node)).toMatchObject({
      reason: 'NodeStatusUnknown',
      message: expect.stringMatching(/since/),
    });
    await untilPods(kubectl, namespace, {
      app,
      what: `six pods are Ready on other nodes than ${victim}`,
      withinMs: 30_000,
      condition: (pods) => pods.filter((pod) => isReady(pod) && isActive(pod) && nodeOf(pod) !== victim).length === 6,
    });
    expect(await kubectl.run('get', 'pod', lost[0]?.metadata.name ?? '', '--no-headers')).toMatch(/ Unknown /);
    expect(await cluster.kubectl.run('get', 'node', victim, '--no-headers')).toMatch(/ NotReady /);
    const untouched = await docker.runningOf({ namespace, pod: lost[0]?.metadata.name ?? '' });
    expect(untouched.map(({ Id }) => Id)).toEqual(containerIds(lost.slice(0, 1)));
  });

  test('when the agent returns, it keeps its containers and surplus pods are deleted', async () => {
    const lost = await podsOn(kubectl, app, victim);
    const before = containerRuns(await docker.runningOf({ namespace })).filter((run) =>
      containerIds(lost).some((id) => run.startsWith(id.slice(0, 12))),
    );
    await cluster.start(victim);
    await untilReadyNode(cluster.kubectl, victim, 20_000);
    const pods = await untilSixReady();
    expect(containerIds(pods)).toEqual(expect.arrayContaining([...containerIds(lost)]));
    const after = containerRuns(await docker.runningOf({ namespace }));
    expect(after).toEqual(expect.arrayContaining([...before]));
    expect(after).toHaveLength(6);
    expect((await cluster.kubectl.run('get', 'node', victim, '-o', 'jsonpath={.spec.taints}')).trim()).toBe('');
  });

  test('agents and containers of a whole data center killed: all pods run in the other one', async () => {
    const names = (await cluster.nodes()).filter(({ zone }) => zone === 'dc-2').map(({ name }) => name);
    const loss = { cluster, kubectl, namespace, app, count: 6, limitMs: testTimeoutMs(guarantees.nodeLost) };
    record(guarantees.nodeLost, await loseNodes(loss, names));
    const serving = (await kubectl.json<{ items: Parameters<typeof nodeOf>[0][] }>('get', 'pods')).items.filter((pod) =>
      isReady(pod),
    );
    const places = serving.map((pod) => nodeOf(pod)).sort();
    expect(places).toEqual(['node-1', 'node-1', 'node-1', 'node-2', 'node-2', 'node-2']);
    for (const name of names) {
      expect(readyCondition(await untilLost(cluster.kubectl, name, 20_000))?.reason).toBe('NodeStatusUnknown');
    }
    expect(await docker.runningOf({ namespace })).toHaveLength(6);
  });

  test('power restored: both nodes are Ready and exactly six pods run', async () => {
    for (const name of ['node-3', 'node-4']) {
      await cluster.start(name);
      await untilReadyNode(cluster.kubectl, name, 30_000);
    }
    await untilSixReady();
    expect(await docker.runningOf({ namespace })).toHaveLength(6);
  });
}
