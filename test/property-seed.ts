import * as fc from 'fast-check';

/** Property tests generate the same cases in every run. Set PROPERTY_SEED to get others. */
export const propertySeed: number = Number(process.env['PROPERTY_SEED'] ?? 1);

fc.configureGlobal({ seed: propertySeed });
