import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe } from 'vitest';
import { fixtureChecks } from './fixture-checks.ts';

// A directory has the name of its version. The three releases with the version 0.1.0 have that of their commit.
const fixtures = join(import.meta.dirname, 'fixtures');

describe.each(readdirSync(fixtures))('data written by %s', (release) => fixtureChecks(join(fixtures, release)));
