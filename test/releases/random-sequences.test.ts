import { randomCases } from '@berth/testing';
import { test } from 'vitest';
import { propertySeed } from '../property-seed.ts';
import { checkSeed } from './release-model.ts';

const length = randomCases(300);
const seeds = Array.from({ length }, (_, index) => (propertySeed - 1) * length + index + 1);

test.each(seeds)('the sequence of seed %i does not harm the revision that serves', (seed) => checkSeed(seed));
