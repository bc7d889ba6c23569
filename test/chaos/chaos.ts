import type { Pod } from '@berth/api';
import { dice } from '@berth/testing';
import type { Cluster } from '../system/support/cluster.ts';
import { untilObjects } from '../system/support/object-watch.ts';
import { seconds, until } from '../system/support/waiting.ts';
import { ChaosHost } from './chaos-host.ts';
import { type ChaosCluster, differences, podDifferences, volumeContents } from './desired-state.ts';
import { type StepContext, type StepKind, takeStep, upgradeAgents } from './steps.ts';
import { replicaCounts, shortJob, workloads } from './workloads.ts';

/** The maximum restart back-off of a container is 5 minutes. */
const waitTimeoutMs = 600_000;
const progressIntervalMs = 20_000;
const stepsAtOnceMax = 6;

export interface ChaosOptions extends Pick<StepContext, 'otherEngine' | 'earlierAgent'> {
  readonly cluster: Cluster;
  readonly namespace: string;
  readonly seed: number;
  readonly kinds: readonly StepKind[];
  /** Called before each round of steps. A round ends when the cluster has converged. */
  shouldContinue(stepsTaken: number): boolean;
  readonly log: (line: string) => void;
}

/**
 * Runs workloads and injects faults into their infrastructure. If the cluster does not converge, throws an error that
 * lists the steps and the deviations.
 */
export async function runChaos(options: ChaosOptions): Promise<void> {
  const { cluster, namespace, seed, kinds, log } = options;
  const hosts = (await cluster.hosts()).map((host) => new ChaosHost(cluster, host));
  const nodes = hosts.filter(({ isNode }) => isNode);
  const servers = hosts.filter(({ isNode }) => !isNode);
  const context: StepContext = { ...options, nodes, servers, dice: dice(seed) };
  const target: ChaosCluster = { cluster, namespace, nodes };
  const done: string[] = [];
  const begin = performance.now();
  const report = (line: string): void => log(`${seconds(performance.now() - begin).padStart(8)}  ${line}`);
  const note = (step: string): void => report(`${done.push(step)}. ${step}`);
  const kubectl = cluster.kubectl.in(namespace);
  try {
    await cluster.kubectl.run('create', 'namespace', namespace);
    await kubectl.apply(...workloads());
    await untilConverged(target, report);
    const volumes = await until({
      what: 'every volume has data',
      withinMs: waitTimeoutMs,
      poll: () => volumeContents(target),
      condition: (contents) =>
        Object.values(contents).filter((text) => text !== '').length === replicaCounts.store + 1 + nodes.length,
    });
    for (let round = 1; options.shouldContinue(done.length); round++) {
      const job = `round-${round}`;
      await kubectl.apply(shortJob(job));
      for (let left = 1 + context.dice(stepsAtOnceMax); left > 0; left--) note(await takeStep(context, kinds));
      for (const upgraded of await upgradeAgents(context)) note(upgraded);
      await untilConverged(target, report);
      expectSame(volumes, volumeContents(target));
      await kubectl.run('delete', 'job', job);
    }
    await untilServiceAnswers(target);
    report(`after ${done.length} steps the cluster has converged, without duplicates`);
  } catch (error) {
    throw new Error([`seed ${seed}, after these steps:`, ...done, (error as Error).message].join('\n'), {
      cause: error,
    });
  }
}

/** Watches the pods until the API reports them healthy, and only then inspects all engines and hosts. */
async function untilConverged(target: ChaosCluster, report: (line: string) => void): Promise<void> {
  const { cluster, namespace, nodes } = target;
  const begin = performance.now();
  let reportedMs = begin;
  const isDone = (missing: readonly string[]): boolean => {
    if (missing.length > 0 && performance.now() > reportedMs + progressIntervalMs) {
      reportedMs = performance.now();
      report(`   waiting: ${missing.join('; ')}`);
    }
    return missing.length === 0;
  };
  await untilObjects<Pod>(cluster.kubectl, {
    resource: 'pods',
    namespace,
    what: 'all pods are Ready',
    withinMs: waitTimeoutMs,
    condition: (pods) => isDone(podDifferences(pods, nodes.length)),
  });
  await until({
    what: 'the cluster has converged',
    withinMs: waitTimeoutMs,
    poll: () => differences(target),
    condition: isDone,
  });
  report(`   converged after ${seconds(performance.now() - begin)}`);
}

/** Waits until every node reaches every pod behind the Service. */
async function untilServiceAnswers({ cluster, namespace, nodes }: ChaosCluster): Promise<void> {
  const kubectl = cluster.kubectl.in(namespace);
  const address = await kubectl.run('get', 'service', 'web', '--output', 'jsonpath={.spec.clusterIP}');
  const { items } = await kubectl.json<{ items: Pod[] }>('get', 'pods', '--selector', 'app=web');
  const wanted = items.map(({ metadata }) => metadata.name).sort();
  for (const node of nodes)
    await until({
      what: `all pods of web answer ${node.name} at the address of their Service`,
      withinMs: waitTimeoutMs,
      poll: () => node.shell(`for try in {1..40}; do curl --silent --max-time 2 http://${address}/; done`),
      condition: (output) => String([...new Set(output.match(/^\S+/gm))].sort()) === String(wanted),
    });
}

function expectSame(before: Readonly<Record<string, string>>, after: Readonly<Record<string, string>>): void {
  const [was, is] = [JSON.stringify(before, undefined, 1), JSON.stringify(after, undefined, 1)];
  if (was !== is) throw new Error(`the volume contents have changed: ${is}\nbefore: ${was}`);
}
