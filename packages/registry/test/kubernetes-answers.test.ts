import { expect, test } from 'vitest';
import { isDocumented } from './kubernetes/documented-differences.ts';
import { answersFile, readLines, type Seed, type Series, seedsFile } from './kubernetes/recording.ts';
import { replay } from './kubernetes/replay.ts';

/**
 * The responses were recorded from Kubernetes 1.34.3. `KUBERNETES_ANSWERS` selects a full recording; see
 * `record-main.ts`.
 */
const recording = readLines<Series>(process.env['KUBERNETES_ANSWERS'] ?? answersFile);

test.each(readLines<Seed>(seedsFile))('changes of $name are answered as by Kubernetes', async (seed) => {
  const series = recording.filter((each) => each.seed === seed.name);
  expect(series.length).toBeGreaterThan(1);
  const differences = (await Promise.all(series.map((each) => replay(seed, each)))).flat();
  expect(differences.filter((difference) => !isDocumented(difference))).toEqual([]);
});
