import { loseNodes, podsOn, untilReadyNode } from '../../system/scenarios/node-loss.ts';
import { guarantees, testTimeoutMs } from '../../system/support/guarantees.ts';
import { untilReady } from '../../system/support/pod-status.ts';
import { copyTestImages } from '../../system/support/test-image.ts';
import { app, BenchedCluster, deployWorkload, namespace, replicas, waitTimeoutMs } from './benched-cluster.ts';
import type { Repetitions, Series } from './series.ts';

/** Measures power failures of hosts, one at a time, in three data centers with one server and one node each. */
export async function hostLosses(series: Series, { usual }: Repetitions): Promise<void> {
  await using cluster = new BenchedCluster();
  await cluster.down();
  await cluster.dev('up', '--isolated', '--dcs', '3', '--nodes', '1', '--port', '0');
  const nodes = (await cluster.nodes()).map(({ name }) => name);
  await copyTestImages(nodes.map((name) => cluster.engineSocket(name)));
  await deployWorkload(cluster);
  const kubectl = cluster.kubectl.in(namespace);
  const limitMs = testTimeoutMs(guarantees.hostLost);
  for (let repetition = 0; repetition < usual; repetition++) {
    await untilReady(kubectl, namespace, { app, count: replicas, withinMs: waitTimeoutMs });
    const victim = await busiest(nodes, async (name) => (await podsOn(kubectl, app, name)).length);
    const loss = { cluster, kubectl, namespace, app, count: replicas, limitMs };
    series.add(guarantees.hostLost, await loseNodes(loss, [victim]));
    await cluster.start(victim);
    await untilReadyNode(cluster.kubectl, victim, waitTimeoutMs);
  }
}

/** Returns the node with the most pods. After a node failure, they may be spread unevenly. */
async function busiest(names: readonly string[], countOf: (name: string) => Promise<number>): Promise<string> {
  const counted = await Promise.all(names.map(async (name) => ({ name, count: await countOf(name) })));
  const [first] = counted.toSorted((a, b) => b.count - a.count);
  if (first === undefined) throw new Error('the cluster has no nodes');
  return first.name;
}
