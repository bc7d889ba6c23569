import { test } from 'vitest';
import { checkInterruption } from '../releases/interruption-model.ts';
import { checkSeed } from '../releases/release-model.ts';

const range = process.env['RELEASE_SEEDS'] ?? '1-5000';
const [first = 0, last = first] = range.split('-').map(Number);
if (!/^\d+(-\d+)?$/.test(range) || last < first)
  throw new Error(`RELEASE_SEEDS: got "${range}"; expected a seed or a range, such as 1-5000`);

const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);

test.each(seeds)('the sequence of seed %i does not harm the revision that serves', (seed) => checkSeed(seed));

test.each(seeds)('the releases of seed %i end as they would have without a kill', (seed) => checkInterruption(seed));
