import { decodeConfiguration } from '../membership/configuration-codec.ts';
import { type Entry, entryKinds } from '../types/entry.ts';
import { entryPayload } from '../types/entry-frame.ts';
import type { LogBase } from '../types/snapshot.ts';
import { decodeFeatureLevel } from './feature-level.ts';

/**
 * The log base for the state after `entry` is applied on top of `base`. A driver stores it atomically with the state,
 * so that a new log can start from the state if the old log is corrupt below the applied index.
 */
export function baseAfter(base: LogBase, entry: Entry): LogBase {
  const { index, term } = entry;
  if (entry.kind === entryKinds.configuration) {
    const configuration = decodeConfiguration(entryPayload(entry)) ?? base.configuration;
    return { ...base, index, term, configuration, configurationIndex: index };
  }
  if (entry.kind === entryKinds.featureLevel) {
    return { ...base, index, term, featureLevel: decodeFeatureLevel(entryPayload(entry)) ?? base.featureLevel };
  }
  return { ...base, index, term };
}
