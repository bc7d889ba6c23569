import { SeededRandom } from '@berth/world';
import { hostNames, type Settings, type Step, sleeperName, type Workload } from './scenario.ts';

/** A workload that scales to zero, and requests for it: some at any time, and some as soon as it falls asleep. */
export function drawWakes(seed: number, { nodes }: Settings, durationMs: number): Step[] {
  const random = new SeededRandom(seed, 'wakes');
  const workload: Workload = {
    ...sleeperName,
    kind: random.pick(['Deployment', 'Deployment', 'StatefulSet'] as const),
    replicas: 0,
    version: 1,
    cpuMillis: 0,
    service: 'ClusterIP',
    idleSeconds: random.pick([0, 0, 5]),
    ...(random.chance(0.5) && { probe: true }),
  };
  const requests = Array.from({ length: random.between(2, 4) }, (_, index): Step => {
    const at = random.pick(hostNames('node', nodes));
    const timing = random.chance(0.5)
      ? { openMs: 0, afterSleepMs: random.pick([0, 20, 3_000]) + index }
      : { openMs: random.pick([0, 50_000]) };
    return { atMs: random.between(2_000, durationMs), change: { kind: 'request', at, ...timing } };
  });
  return [{ atMs: 0, change: { kind: 'apply', workload } }, ...requests];
}
