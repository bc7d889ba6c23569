import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { packageUrl, patchSources } from '../../../../test/mutants/source-patches.ts';
import * as scheduler from '../../src/index.ts';
import { crowdedHistory, history, replicatedHistory, sharedHistory } from '../random-cluster.ts';
import { orderOf, ReferenceScheduler } from '../reference/reference-scheduler.ts';
import { type Place, type PlantedFault, plantedFaults } from './planted-faults.ts';

const histories = { crowded: crowdedHistory, replicated: replicatedHistory, roomy: history, shared: sharedHistory };
const kinds = Object.keys(histories) as Place[0][];

/** The histories of each kind in a round, and the rounds before a fault counts as undetected. */
const runs = 200;
const rounds = 20;

/** Imports a mutated scheduler. The URL query creates separate module instances of the same files. */
async function withFault(fault: PlantedFault, at: number): Promise<typeof scheduler> {
  const query = `?fault=${at}`;
  const hooks = patchSources([fault], query);
  try {
    return (await import(`${packageUrl('scheduler/src/index.ts')}${query}`)) as typeof scheduler;
  } finally {
    hooks.deregister();
  }
}

/** The first of `count` histories, from a starting position, in which a scheduler differs from the reference. */
async function firstDifference(
  { createSession }: typeof scheduler,
  [kind, seed, run]: Place,
  count: number,
): Promise<Place | undefined> {
  const samples = await fc.sample(histories[kind], { seed, path: String(run), numRuns: count });
  const index = samples.findIndex((events) => {
    const reference = new ReferenceScheduler(createSession({ nodeOrder: orderOf }));
    try {
      for (const event of events) reference.applyEvent(event);
      return false;
    } catch {
      return true;
    }
  });
  return index === -1 ? undefined : [kind, seed, run + index];
}

async function isFound(faulty: typeof scheduler, { foundAt, name }: PlantedFault): Promise<boolean> {
  if (foundAt !== undefined && (await firstDifference(faulty, foundAt, 1)) !== undefined) return true;
  for (let seed = 1; seed <= rounds; seed += 1)
    for (const kind of kinds) {
      const place = await firstDifference(faulty, [kind, seed, 0], runs);
      if (place === undefined) continue;
      console.info(`${name}: the search is shorter with foundAt: ${JSON.stringify(place)}`);
      return true;
    }
  return false;
}

test.each(plantedFaults.map((fault, at) => ({ ...fault, at })))('found: $name', async (fault) => {
  expect(await isFound(await withFault(fault, fault.at), fault)).toBe(true);
});

test('without a fault, the histories that found one find nothing', async () => {
  const places = plantedFaults.flatMap(({ foundAt }) => (foundAt === undefined ? [] : [foundAt]));
  const differences = await Promise.all(places.map((place) => firstDifference(scheduler, place, 1)));
  expect(differences.filter((place) => place !== undefined)).toEqual([]);
});
