import { SeededRandom } from '@berth/world';
import type { Step, Workload } from './scenario.ts';

/** A Deployment with zone steps and mostly canary steps, a release that fails, and then an undo or a good release. */
export function drawCanary(seed: number, durationMs: number): Step[] {
  const random = new SeededRandom(seed, 'canary');
  const maxSurge = random.between(0, 3);
  const workload: Workload = {
    kind: 'Deployment',
    namespace: 'open',
    name: 'canary',
    replicas: random.between(2, 4),
    version: 1,
    cpuMillis: 0,
    service: 'ClusterIP',
    bounds: { maxSurge, maxUnavailable: random.between(maxSurge === 0 ? 1 : 0, 1) },
    canary: random.pick(['', '10%:1s, 50%:1s', '0%:1s, 100%:1s', '30%:2s']),
    ...(random.chance(0.5) && { probe: true }),
  };
  const next = { ...workload, version: random.between(1, 2), replicas: random.between(2, 4) };
  const ending = { forMs: random.between(3_000, 24_000), aborts: random.chance(0.6) };
  return [
    { atMs: 0, change: { kind: 'apply', workload } },
    { atMs: 1, change: { kind: 'fail-release', workload: next, ...ending } },
    { atMs: random.between(0, durationMs), change: { kind: 'delete-pod', pick: random.between(0, 99), app: 'canary' } },
  ];
}
