import { MergedMap, PersistentMap } from '@berth/api';

/** A node's entries as JSON, by key. */
export type SerializedEntries = ReadonlyMap<string, string>;

export interface EntryDifference {
  readonly changed: readonly SectionEntry[];
  readonly removedKeys: readonly string[];
}

const noEntries: SerializedEntries = new Map();
/** By the earlier and then the later part. The sections of many nodes share a part, which is compared once. */
const partDifferences = new WeakMap<SerializedEntries, WeakMap<SerializedEntries, EntryDifference>>();

/** What turns `sent` into `current`. Persistent and merged maps are compared without reading what they share. */
export function entryDifference(sent: SerializedEntries | undefined, current: SerializedEntries): EntryDifference {
  if (sent instanceof MergedMap && current instanceof MergedMap) {
    const differences = [...new Set([...current.parts.keys(), ...sent.parts.keys()])].flatMap((name) => {
      const [before = noEntries, after = noEntries] = [sent.parts.get(name), current.parts.get(name)];
      return before === after ? [] : partDifference(before, after);
    });
    return {
      changed: differences.flatMap(({ changed }) => changed),
      removedKeys: differences.flatMap(({ removedKeys }) => removedKeys),
    };
  }
  const keys =
    sent instanceof PersistentMap && current instanceof PersistentMap ? current.changedKeys(sent) : undefined;
  const changed: SectionEntry[] = [];
  for (const [key, json] of keys?.map((each) => [each, current.get(each)] as const) ?? current)
    if (json !== undefined && sent?.get(key) !== json) changed.push({ key, json });
  return { changed, removedKeys: [...(keys ?? sent?.keys() ?? [])].filter((key) => !current.has(key)) };
}

function partDifference(before: SerializedEntries, after: SerializedEntries): EntryDifference {
  // A cached difference from the constant would last as long as the part.
  if (before === noEntries) return entryDifference(undefined, after);
  const known = partDifferences.get(before) ?? new WeakMap<SerializedEntries, EntryDifference>();
  const difference = known.get(after) ?? entryDifference(before, after);
  partDifferences.set(before, known.set(after, difference));
  return difference;
}

interface SectionEntry {
  readonly key: string;
  readonly json: string;
}
