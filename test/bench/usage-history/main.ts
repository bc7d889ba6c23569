import { resources } from '@berth/api';
import { UsageHistory } from '@berth/control-plane';
import { loadForks, serverPlanner } from '@berth/fork';
import { modelContext } from '../../../packages/fork/src/fork/machines.ts';

// Measures the usage history of 1,200 nodes and 10,000 pods. Run it with `node --expose-gc`.
const [workloads, replicas, steps] = [1_000, 10, 121];

async function cpuMs(work: () => unknown): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { system, user } = process.cpuUsage(before);
  return (user + system) / 1000;
}

function usedMiB(): number {
  gc?.();
  gc?.();
  const { arrayBuffers, heapUsed } = process.memoryUsage();
  return (heapUsed + arrayBuffers) / 2 ** 20;
}

const print = (what: string, value: number, unit: string): void =>
  void process.stdout.write(`${what}: ${value.toFixed(2)} ${unit}\n`);

const { openSimulatedCluster, serveFork } = await loadForks();
const topology = { dataCenters: 24, nodesPerDataCenter: 50, servers: 5, demo: false };
const fork = await openSimulatedCluster(topology, Date.now());
const { cache, registry } = fork.core;
const { world } = fork;
for (let index = 0; index < workloads; index++) {
  const labels = { app: `app-${index}` };
  const containers = [{ name: 'main', image: 'app', resources: { requests: { cpu: '100m', memory: '64Mi' } } }];
  const spec = {
    replicas,
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers } },
  };
  await world.run(
    registry.create(resources.deployments, 'default', { metadata: { name: labels.app }, spec }, modelContext),
  );
}
await world.runFor(120_000);
const running = cache
  .of(resources.pods)
  .list()
  .filter(({ status }) => status?.phase === 'Running');
print('running', running.length, 'pods');

// A real server has its reports in memory already, so they are prepared here: two for each node, used in turn.
const reportsAt = (atMs: number) =>
  new Map(
    fork.model.nodes.keys().map((name) => {
      const usage = fork.usage.measure(name, atMs);
      const activity = { cpuNanocores: atMs, receiveBytesPerSecond: atMs, transmitBytesPerSecond: atMs, volumes: [] };
      const pods = new Map(usage?.pods.keys().map((uid) => [uid, activity]));
      return [name, usage && { ...usage, activity: { node: activity, pods } }];
    }),
  );
const reports = [reportsAt(100_000), reportsAt(200_000)];
{
  const beforeMiB = usedMiB();
  using history = new UsageHistory({
    ...{ cache, world, kinds: registry.kinds, isSimulated: false, shouldSample: () => false },
    usageOf: (name, atMs) => reports[(atMs / 30_000) % 2]?.get(name),
    trafficOf: () => undefined,
  });
  print('one step on a server', (await cpuMs(() => history.fillPast())) / steps, 'ms of CPU');
  print('one hour', usedMiB() - beforeMiB, 'MiB');
  print(
    'counted against the limit',
    history.store.all().reduce((sum, { series }) => sum + series.bytes, 0) / 2 ** 20,
    'MiB',
  );
}

const idleMs = 600_000;
const idlePercent = async (): Promise<number> => (100 * (await cpuMs(() => world.runFor(idleMs)))) / idleMs;
print('idle simulated cluster without the history', await idlePercent(), '% of a core');
await using _server = await serveFork(fork, {
  ...{ kind: 'simulated', name: 'bench', port: 0 },
  planner: serverPlanner,
  onStop: () => undefined,
});
print('idle simulated cluster with the history', await idlePercent(), '% of a core');
