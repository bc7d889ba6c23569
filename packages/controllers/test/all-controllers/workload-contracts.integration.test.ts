import { randomCases } from '@berth/testing';
import { expect, test } from 'vitest';
import { ChaosCluster, type ChaosMode, isReady, Random } from '../support/chaos-cluster.ts';
import { type Contract, contracts } from '../support/workload-contracts.ts';

const seedsPerKind = randomCases(400);

test.each(contracts)(
  '$kind: after edits, failures, losses and new leaders its contract holds, and no step broke a budget',
  (contract) => {
    for (let seed = 1; seed <= seedsPerKind; seed++) {
      try {
        simulate(contract, new Random(seed), seed % 2 === 0 ? 'calm' : 'stormy');
      } catch (error) {
        throw new Error(`seed ${seed}`, { cause: error });
      }
    }
  },
);

/** In `stormy` mode, a decision made just before a failure may exceed a budget, so only the final state is checked. */
function simulate(contract: Contract, random: Random, mode: ChaosMode): void {
  const { apiVersion, controllers, kind, resource } = contract;
  const fixed = random.roll(30);
  let desiredState = contract.desiredState(random, fixed);
  // Pods may still be terminating for an earlier spec, so the lowest replica count since then applies.
  let { leastReady } = desiredState;
  const chaos = new ChaosCluster(random, mode, controllers, (pod, others) => {
    if (mode === 'stormy' || !isReady(pod.status)) return;
    const ready = others.filter(({ metadata, status }) => metadata.uid !== pod.metadata.uid && isReady(status));
    if (desiredState.isSpare?.(pod, ready) === true) return;
    expect(ready.length, `ready when ${pod.metadata.name} was deleted`).toBeGreaterThanOrEqual(leastReady);
  });
  const { cluster } = chaos;
  contract.prepare?.(chaos, fixed);
  cluster.create(resource, {
    apiVersion,
    kind,
    metadata: { name: 'web', namespace: 'default' },
    spec: desiredState.spec,
  });
  for (let round = 0; round < 3; round++) {
    for (let step = 0; step < 12; step++) chaos.randomStep();
    if (random.roll(3) === 0) chaos.restartLoops();
    desiredState = contract.desiredState(random, fixed);
    const { spec } = desiredState;
    leastReady = Math.min(leastReady, desiredState.leastReady);
    cluster.edit(resource, 'default/web', () => ({ spec }));
    for (let step = 0; step < 12; step++) chaos.randomStep();
    if (round < 2 && random.roll(2) === 0) continue;
    cluster.edit(resource, 'default/web', () => ({ spec: { ...spec, ...contract.finalSpec } }));
    chaos.rest();
    leastReady = desiredState.leastReady;
  }
  desiredState.atEnd(chaos, cluster.at(resource, 'default/web'));
  expect(chaos.resyncWrites()).toEqual([]);
}
