import { expect, test } from 'vitest';
import { searchSeeds } from '../../packages/simulation/src/consensus/seed-search.ts';
import { unknownProbes } from '../../packages/simulation/src/expected-probes.ts';
import { searchText } from '../../packages/simulation/test/search-text.ts';

// These seeds differ from those of the search that CI runs.
test('an hour of clusters under random faults: all invariants hold, and repeated seeds produce the same trace', () => {
  const startedAt = performance.now();
  const report = searchSeeds({ fromSeed: 100_001, seeds: 60, safetyMs: 60_000, stopAtFirst: false, repeatEvery: 12 });
  console.info(searchText(report, performance.now() - startedAt));
  expect(report.failures).toEqual([]);
  expect(report.simulatedMs).toBeGreaterThan(3_600_000);
  expect(unknownProbes(report.probes)).toEqual([]);
});
