import { SeededRandom } from '@berth/world';
import { type Fault, hostNames, type Scenario, type Step } from './scenario.ts';

/**
 * Gives a scenario a bandwidth and CPU costs, and adds shortages of both. They leave enough for heartbeats and Raft, so
 * they must not cost a node its pods.
 */
export function withOverload({ seed, settings, steps }: Scenario, durationMs: number): Scenario {
  const random = new SeededRandom(seed, 'overload');
  const [servers, nodes] = [hostNames('server', settings.servers), hostNames('node', settings.nodes)];
  const someServers = (): string[] => random.pick([['leader'], [random.pick(servers)], servers]);
  const faults: Fault[] = [
    { kind: 'slow-cpu', hosts: someServers(), factor: random.pick([5, 15, 30]) },
    { kind: 'slow-link', hosts: someServers(), mbitPerSecond: random.pick([2, 10]) },
    { kind: 'slow-link', hosts: random.pick([nodes, [random.pick(nodes)]]), mbitPerSecond: random.pick([0.1, 0.5]) },
  ];
  const shortages = random
    .shuffled(faults)
    .slice(0, random.between(1, faults.length))
    .map((fault): Step => ({ atMs: random.between(0, durationMs / 2), fault, forMs: random.between(3_000, 20_000) }));
  return {
    seed,
    settings: { ...settings, mbitPerSecond: random.pick([20, 100, 1_000]), cpuFactor: random.pick([0.5, 1, 2]) },
    steps: [...steps, ...shortages].sort((a, b) => a.atMs - b.atMs),
  };
}
