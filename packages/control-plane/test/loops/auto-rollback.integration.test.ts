import type { Deployment, DeploymentCondition } from '@berth/api';
import { randomCases } from '@berth/testing';
import { expect, test } from 'vitest';
import { LoopCluster, node, webDeployment } from './loop-cluster.ts';
import { type ImageBehavior, SimulatedAgents } from './simulated-agents.ts';

const bad = {
  'crash loop': { runsMs: 1_000 },
  'never ready': {},
  'slow to start': { readyAfterMs: 400_000 },
  'slow to answer': { readyAfterMs: 2_000, probeMs: 700 },
  'fails after 20 s': { readyAfterMs: 2_000, runsMs: 20_000 },
  'wrong image': { held: 'ImagePullBackOff' },
  'bad config': { held: 'CreateContainerConfigError' },
} satisfies Readonly<Record<string, ImageBehavior>>;
const badNames = Object.keys(bad);

const signals: Readonly<Record<string, string>> = {
  'crash loop': 'Crash',
  'never ready': 'NeverReady',
  'slow to start': 'NeverReady',
  'slow to answer': 'ProbeLatency',
  'fails after 20 s': 'Crash',
  'wrong image': 'ImagePull',
  'bad config': 'Configuration',
};

const behaviors: Readonly<Record<string, ImageBehavior>> = {
  ...bad,
  good: { readyAfterMs: 2_000 },
  better: { readyAfterMs: 7_000 },
};

const nodes = ['n1', 'n2', 'n3', 'n4'];
const seeds = Array.from({ length: randomCases(40) }, (_, at) => at + 1);
const stepMs = 1_000;

/** A Deployment with automatic rollback and ready replicas of the image `good`. */
async function serving(seed: number, busyNode?: string) {
  const cluster: LoopCluster = new LoopCluster({ seed, podUsage: (pod) => agents.usageOf(pod) });
  cluster.start();
  await cluster.settle();
  const agents = new SimulatedAgents(cluster, behaviors);
  agents.busyNode = busyNode;
  for (const name of nodes) {
    await cluster.create('nodes', undefined, node(name));
    agents.connect(name);
  }
  const replicas = 1 + (seed % 7);
  const { spec, ...rest } = webDeployment(replicas, { progressDeadlineSeconds: 60 }) as unknown as Deployment;
  const metadata = { ...rest.metadata, annotations: { 'berth.dev/auto-rollback': 'true' } };
  await cluster.create('deployments.apps', 'default', { ...rest, metadata, spec });
  await cluster.setImage('good');
  await until(
    cluster,
    agents,
    () => isServed(cluster, 'good', replicas) && condition(cluster, 'Waiting') === undefined,
  );
  return { cluster, agents, replicas };
}

async function until(
  cluster: LoopCluster,
  agents: SimulatedAgents,
  isReached: () => boolean,
  look: (second: number) => void = () => undefined,
): Promise<void> {
  for (let second = 0; second < 600; second++) {
    if (isReached()) return;
    look(second);
    await agents.pass(stepMs);
  }
  const state = cluster.pods.map(({ metadata, spec, status }) => [
    metadata.name,
    spec.containers[0]?.image,
    status?.phase,
  ]);
  throw new Error(
    `not within ten minutes: ${JSON.stringify([state, cluster.deployment?.status?.conditions], null, 1)}`,
  );
}

function condition(cluster: LoopCluster, type: string): DeploymentCondition | undefined {
  return cluster.deployment?.status?.conditions?.find((each) => each.type === type);
}

function readyReplicasOf(cluster: LoopCluster, image: string): number {
  return cluster.readyPods.filter(({ spec }) => spec.containers[0]?.image === image).length;
}

function isServed(cluster: LoopCluster, image: string, replicas: number): boolean {
  return readyReplicasOf(cluster, image) === replicas && cluster.pods.length === replicas;
}

test('bad revisions are rolled back with the right signal, and the old revision serves throughout', async () => {
  for (const seed of seeds) {
    const { agents, cluster, replicas } = await serving(seed);
    await using _cluster = cluster;
    const image = badNames[Math.floor(seed / 6) % badNames.length] ?? '';
    const allowed = replicas - Math.floor(replicas / 4);
    await cluster.setImage(image);
    await until(
      cluster,
      agents,
      () => condition(cluster, 'RolledBack') !== undefined && isServed(cluster, 'good', replicas),
      () => expect(readyReplicasOf(cluster, 'good'), `${image}, seed ${seed}`).toBeGreaterThanOrEqual(allowed),
    );
    expect(condition(cluster, 'RolledBack'), `seed ${seed}`).toMatchObject({ status: 'True', reason: signals[image] });
    // `kubectl rollout status` reports the failure.
    expect(condition(cluster, 'Progressing')?.reason).toBe('ProgressDeadlineExceeded');
  }
});

test('good rollouts complete, although one node is lost and another is busy', async () => {
  for (const seed of seeds) {
    const { agents, cluster, replicas } = await serving(seed, nodes[(seed + 1) % nodes.length]);
    await using _cluster = cluster;
    const lost = nodes[seed % nodes.length] ?? '';
    const lostAt = (seed * 7) % 45;
    const backAt = lostAt + ((seed * 13) % 90);
    await cluster.setImage('better');
    await until(
      cluster,
      agents,
      () => readyReplicasOf(cluster, 'better') >= replicas && readyReplicasOf(cluster, 'good') === 0,
      (second) => {
        if (second === lostAt) agents.lose(lost);
        if (second === backAt) agents.connect(lost);
        expect(condition(cluster, 'RolledBack'), `seed ${seed}`).toBeUndefined();
      },
    );
  }
});

test('a corrected template starts a new rollout, and the same bad one is not retried automatically', async () => {
  const { agents, cluster, replicas } = await serving(3);
  await using _cluster = cluster;
  await cluster.setImage('crash loop');
  await until(
    cluster,
    agents,
    () => condition(cluster, 'RolledBack') !== undefined && isServed(cluster, 'good', replicas),
  );
  for (let second = 0; second < 300; second++) {
    expect(isServed(cluster, 'good', replicas)).toBe(true);
    await agents.pass(stepMs);
  }
  await cluster.setImage('better');
  await until(cluster, agents, () => isServed(cluster, 'better', replicas));
  expect(condition(cluster, 'RolledBack')).toBeUndefined();
});
