import { randomCases } from '@berth/testing';
import { test } from 'vitest';
import { propertySeed } from '../property-seed.ts';
import { checkInterruption } from './interruption-model.ts';

const length = randomCases(150);
const seeds = Array.from({ length }, (_, index) => (propertySeed - 1) * length + index + 1);

test.each(seeds)('the releases of seed %i end as they would have without a kill', (seed) => checkInterruption(seed));
