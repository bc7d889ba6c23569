import fc from 'fast-check';

/** Tests draw the same cases in every run; PROPERTY_SEED draws others. */
export const propertySeed: number = Number(process.env['PROPERTY_SEED'] ?? 1);

fc.configureGlobal({ seed: propertySeed });
