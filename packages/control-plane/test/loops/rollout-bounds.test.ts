import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { LoopCluster, node, slowRegistry, webDeployment } from './loop-cluster.ts';

/** Long enough for every slow write that follows from one change. */
const settleMs = 1_000;

interface Scenario {
  readonly replicas: number;
  readonly maxSurge: number;
  readonly maxUnavailable: number;
  readonly seed: number;
  /** Which pending pod becomes ready next or, for an odd number, that the deleted pods terminate. */
  readonly moves: readonly number[];
  /** Before which move a further image is set. */
  readonly overtakenAt: number;
}

const scenarios: fc.Arbitrary<Scenario> = fc.record({
  replicas: fc.integer({ min: 1, max: 6 }),
  maxSurge: fc.integer({ min: 0, max: 3 }),
  maxUnavailable: fc.integer({ min: 0, max: 3 }),
  seed: fc.nat(),
  moves: fc.array(fc.nat({ max: 40 }), { minLength: 5, maxLength: 25 }),
  overtakenAt: fc.nat({ max: 20 }),
});

async function settled({ replicas, maxSurge, maxUnavailable, seed }: Scenario): Promise<LoopCluster> {
  const cluster = new LoopCluster({ seed, around: slowRegistry });
  cluster.start();
  await cluster.settle();
  await cluster.create('nodes', undefined, node('n1'));
  cluster.sessions.set('n1', true);
  const strategy = {
    type: 'RollingUpdate',
    rollingUpdate: { maxSurge, maxUnavailable },
  };
  await cluster.create('deployments.apps', 'default', webDeployment(replicas, { strategy }));
  await cluster.completeRollout(settleMs);
  return cluster;
}

test('with all loops running over a slow store, the pod count always stays within maxSurge and maxUnavailable', async () => {
  const property = fc.property(
    scenarios.filter(({ maxSurge, maxUnavailable }) => maxSurge + maxUnavailable > 0),
    async (scenario) => {
      await using cluster = await settled(scenario);
      const broken: string[] = [];
      using _watch = cluster.cache.onChange(({ resource, revision }) => {
        if (resource !== 'pods') return;
        const pods = cluster.pods.length;
        const ready = cluster.readyPods.length;
        if (pods > scenario.replicas + scenario.maxSurge) broken.push(`${pods} pods at revision ${revision}`);
        if (ready < scenario.replicas - scenario.maxUnavailable) broken.push(`${ready} ready at revision ${revision}`);
      });
      await cluster.setImage('web:2');
      for (const [at, move] of scenario.moves.entries()) {
        if (at === scenario.overtakenAt) await cluster.setImage('web:3');
        await cluster.settle(move * 10);
        const ready = new Set(cluster.readyPods);
        const waiting = cluster.pods.filter((pod) => !ready.has(pod));
        const chosen = waiting[move % Math.max(1, waiting.length)];
        if (move % 2 === 1) await cluster.terminateDeleted();
        else if (chosen !== undefined) await cluster.makeReady(chosen);
      }
      await cluster.completeRollout(settleMs);
      const last = scenario.overtakenAt < scenario.moves.length ? 'web:3' : 'web:2';
      expect(cluster.readyPods.map(({ spec }) => spec.containers[0]?.image)).toEqual(
        Array(scenario.replicas).fill(last),
      );
      expect(broken).toEqual([]);
    },
  );
  await fc.assert(property, { numRuns: 25 });
});
