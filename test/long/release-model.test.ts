import { test } from 'vitest';
import { checkSeed } from '../releases/release-model.ts';

const range = process.env['RELEASE_SEEDS'] ?? '1-5000';
const [first = 0, last = first] = range.split('-').map(Number);
if (!/^\d+(-\d+)?$/.test(range) || last < first)
  throw new Error(`RELEASE_SEEDS: got "${range}"; expected a seed or a range, such as 1-5000`);

const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);

test.each(seeds)('the sequence of seed %i does not harm the revision that serves', (seed) => checkSeed(seed));
