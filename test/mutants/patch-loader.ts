// Loaded with `node --import` before a test program.
import { patchSources } from './source-patches.ts';

patchSources(JSON.parse(process.env['BERTH_PATCHES'] ?? ''));
