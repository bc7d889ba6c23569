import { expect, test } from 'vitest';
import { Dice, isReady, TroubledCluster, type Weather } from './troubled-cluster.ts';
import { type Contract, contracts } from './workload-contracts.ts';

const seedsPerKind = Number(process.env['BERTH_PROPERTY_RUNS'] ?? 400);

test.each(contracts)(
  '$kind: after edits, failures, losses and new leaders its contract holds, and no step broke a budget',
  (contract) => {
    for (let seed = 1; seed <= seedsPerKind; seed++) {
      try {
        live(contract, new Dice(seed), seed % 2 === 0 ? 'calm' : 'stormy');
      } catch (error) {
        throw new Error(`seed ${seed}`, { cause: error });
      }
    }
  },
);

/** In `stormy` mode, a decision made just before a failure may exceed a budget, so only the final state is checked. */
function live(contract: Contract, dice: Dice, weather: Weather): void {
  const { apiVersion, controllers, kind, resource } = contract;
  const fixed = dice.roll(30);
  let wish = contract.wish(dice, fixed);
  // Pods may still be terminating for an earlier spec, so the lowest replica count since then applies.
  let { leastReady } = wish;
  const troubled = new TroubledCluster(dice, weather, controllers, (pod, others) => {
    if (weather === 'stormy' || !isReady(pod.status)) return;
    const ready = others.filter(({ metadata, status }) => metadata.uid !== pod.metadata.uid && isReady(status));
    if (wish.isSpare?.(pod, ready) === true) return;
    expect(ready.length, `ready when ${pod.metadata.name} was deleted`).toBeGreaterThanOrEqual(leastReady);
  });
  const { cluster } = troubled;
  contract.prepare?.(troubled, fixed);
  cluster.create(resource, { apiVersion, kind, metadata: { name: 'web', namespace: 'default' }, spec: wish.spec });
  for (let round = 0; round < 3; round++) {
    for (let step = 0; step < 12; step++) troubled.befall();
    if (dice.roll(3) === 0) troubled.restartLoops();
    wish = contract.wish(dice, fixed);
    const { spec } = wish;
    leastReady = Math.min(leastReady, wish.leastReady);
    cluster.edit(resource, 'default/web', () => ({ spec }));
    for (let step = 0; step < 12; step++) troubled.befall();
    if (round < 2 && dice.roll(2) === 0) continue;
    cluster.edit(resource, 'default/web', () => ({ spec: { ...spec, ...contract.resting } }));
    troubled.rest();
    leastReady = wish.leastReady;
  }
  wish.atEnd(troubled, cluster.at(resource, 'default/web'));
  expect(troubled.leftUndone()).toEqual([]);
}
