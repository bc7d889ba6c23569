import type { Pod } from '@berth/api';
import { dice } from '../../packages/node-agent/test/support/dice.ts';
import type { Cluster } from '../system/support/cluster.ts';
import { untilObjects } from '../system/support/object-watch.ts';
import { seconds, until } from '../system/support/waiting.ts';
import { differences, type MeddledCluster, podDifferences, volumeContents } from './desired-state.ts';
import { MeddledHost } from './meddled-host.ts';
import { type Site, type StepKind, takeStep, upgradeAgents } from './steps.ts';
import { copies, passingJob, workloads } from './workloads.ts';

/** The longest back-off of a container that was ended often is 5 minutes. */
const patienceMs = 600_000;
const sayEveryMs = 20_000;
const stepsAtOnceMax = 6;

export interface Meddling extends Pick<Site, 'otherEngine' | 'earlierAgent'> {
  readonly cluster: Cluster;
  readonly namespace: string;
  readonly seed: number;
  readonly kinds: readonly StepKind[];
  /** Asked after each round of steps, which ends when everything is as desired again. */
  goesOn(stepsTaken: number): boolean;
  readonly say: (line: string) => void;
}

/** Runs workloads, meddles with all below them, and throws unless everything ends as desired, with what was done and what differs. */
export async function meddle(meddling: Meddling): Promise<void> {
  const { cluster, namespace, seed, kinds, say } = meddling;
  const hosts = (await cluster.hosts()).map((host) => new MeddledHost(cluster, host));
  const nodes = hosts.filter(({ isNode }) => isNode);
  const servers = hosts.filter(({ isNode }) => !isNode);
  const site: Site = { ...meddling, nodes, servers, dice: dice(seed) };
  const meddled: MeddledCluster = { cluster, namespace, nodes };
  const done: string[] = [];
  const begin = performance.now();
  const tell = (line: string): void => say(`${seconds(performance.now() - begin).padStart(8)}  ${line}`);
  const note = (step: string): void => tell(`${done.push(step)}. ${step}`);
  const kubectl = cluster.kubectl.in(namespace);
  try {
    await cluster.kubectl.run('create', 'namespace', namespace);
    await kubectl.apply(...workloads());
    await untilAsDesired(meddled, tell);
    const volumes = await until({
      what: 'every volume holds something',
      withinMs: patienceMs,
      look: () => volumeContents(meddled),
      isSo: (contents) =>
        Object.values(contents).filter((text) => text !== '').length === copies.store + 1 + nodes.length,
    });
    for (let round = 1; meddling.goesOn(done.length); round++) {
      const job = `round-${round}`;
      await kubectl.apply(passingJob(job));
      for (let left = 1 + site.dice(stepsAtOnceMax); left > 0; left--) note(await takeStep(site, kinds));
      for (const upgraded of await upgradeAgents(site)) note(upgraded);
      await untilAsDesired(meddled, tell);
      expectSame(volumes, volumeContents(meddled));
      await kubectl.run('delete', 'job', job);
    }
    await untilServiceAnswers(meddled);
    tell(`after ${done.length} steps everything is as desired, and nothing is there twice`);
  } catch (error) {
    throw new Error([`seed ${seed}, after these steps:`, ...done, (error as Error).message].join('\n'), {
      cause: error,
    });
  }
}

/** Follows the pods on a watch; only when the server finds them well, all engines and machines are looked at. */
async function untilAsDesired(meddled: MeddledCluster, tell: (line: string) => void): Promise<void> {
  const { cluster, namespace, nodes } = meddled;
  const begin = performance.now();
  let toldMs = begin;
  const isDone = (missing: readonly string[]): boolean => {
    if (missing.length > 0 && performance.now() > toldMs + sayEveryMs) {
      toldMs = performance.now();
      tell(`   waiting: ${missing.join('; ')}`);
    }
    return missing.length === 0;
  };
  await untilObjects<Pod>(cluster.kubectl, {
    resource: 'pods',
    namespace,
    what: 'all pods are Ready',
    withinMs: patienceMs,
    isSo: (pods) => isDone(podDifferences(pods, nodes.length)),
  });
  await until({
    what: 'everything is as desired',
    withinMs: patienceMs,
    look: () => differences(meddled),
    isSo: isDone,
  });
  tell(`   as desired after ${seconds(performance.now() - begin)}`);
}

/** From every node, by every pod behind it. */
async function untilServiceAnswers({ cluster, namespace, nodes }: MeddledCluster): Promise<void> {
  const kubectl = cluster.kubectl.in(namespace);
  const address = await kubectl.run('get', 'service', 'web', '--output', 'jsonpath={.spec.clusterIP}');
  const { items } = await kubectl.json<{ items: Pod[] }>('get', 'pods', '--selector', 'app=web');
  const wanted = items.map(({ metadata }) => metadata.name).sort();
  for (const node of nodes)
    await until({
      what: `all pods of web answer ${node.name} at the address of their Service`,
      withinMs: patienceMs,
      look: () => node.type(`for try in {1..40}; do curl --silent --max-time 2 http://${address}/; done`),
      isSo: (said) => String([...new Set(said.match(/^\S+/gm))].sort()) === String(wanted),
    });
}

function expectSame(before: Readonly<Record<string, string>>, after: Readonly<Record<string, string>>): void {
  const [was, is] = [JSON.stringify(before, undefined, 1), JSON.stringify(after, undefined, 1)];
  if (was !== is) throw new Error(`the volumes hold something else than before: ${is}\nbefore: ${was}`);
}
