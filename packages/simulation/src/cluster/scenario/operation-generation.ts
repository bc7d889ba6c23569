import { SeededRandom } from '@berth/world';
import { hostNames, type Settings, type Step } from './scenario.ts';

/** Draws overlapping maintenances. They have their own random numbers, so the other steps of a seed stay the same. */
export function drawOperations(seed: number, { nodes }: Settings, durationMs: number): Step[] {
  const random = new SeededRandom(seed, 'operations');
  const names = hostNames('node', nodes);
  const contested = random.pick(names);
  const drawNode = (): string => (random.chance(0.5) ? contested : random.pick(names));
  const maintenances = Array.from({ length: random.between(2, 6) }, (_, index): Step => {
    const requester = random.pick(['User', 'Reboot'] as const);
    const change = {
      kind: 'maintain',
      name: `maintenance-${index + 1}`,
      node: drawNode(),
      requester,
      action: random.pick(['Drain', 'Drain', 'Cordon', 'Reserve'] as const),
      ...((requester === 'Reboot' || random.chance(0.3)) && { slots: random.between(1, 2) }),
      forMs: random.between(50, 8_000),
    } as const;
    return { atMs: random.between(0, durationMs), change };
  });
  const cordons = Array.from({ length: random.between(0, 2) }, (): Step => {
    const kind = random.pick(['cordon', 'uncordon'] as const);
    return { atMs: random.between(0, durationMs), change: { kind, node: drawNode() } };
  });
  return [...maintenances, ...cordons];
}
