import { type ComposeValue, listValue, type MapValue, mapValue } from '../document/compose-value.ts';
import { resolvePath } from '../syntax/file-path.ts';

/** Commands are replaced as a whole, not merged. */
const replaced: ReadonlySet<string> = new Set(['command', 'entrypoint', 'test']);
/** In these maps, a name without a value is meaningful: it takes its value from the environment. */
const namesCount: ReadonlySet<string> = new Set(['args', 'environment']);
/** In these lists, duplicates are meaningful. */
const mayRepeat: ReadonlySet<string> = new Set(['env_file']);

/** The keys that identify a list item. A later item overrides an earlier one with the same identity. */
const identities: Readonly<Record<string, readonly string[]>> = {
  configs: ['target', 'source'],
  devices: ['target', 'source'],
  ports: ['host_ip', 'published', 'target', 'protocol'],
  secrets: ['target', 'source'],
  volumes: ['target'],
};

/**
 * Merges an override into a value of an earlier file or an extended service: maps are merged, lists are joined and
 * strings are replaced. `name` is the key of both. Undefined if `!reset` removes the value.
 */
function merged(name: string, before: ComposeValue | undefined, after: ComposeValue): ComposeValue | undefined {
  if (after.mark === 'reset') return undefined;
  if (before === undefined || after.mark === 'override' || replaced.has(name)) return withoutResets(after);
  if (after.kind === 'nothing') return before;
  if (before.kind === 'map' && after.kind === 'map')
    return mergedMaps(before, after, { namesCount: namesCount.has(name) });
  if (before.kind === 'list' && after.kind === 'list') return mergedLists(name, before.items, after.items, after.at);
  if (before.kind === 'list' && after.kind === 'text') return mergedLists(name, before.items, [after], after.at);
  if (before.kind === 'text' && after.kind === 'list') return mergedLists(name, [before], after.items, after.at);
  return after;
}

/** Merges two files. Names in the top-level sections are user-defined, so they get no key-specific treatment. */
export function mergedFiles(before: MapValue, after: MapValue): MapValue {
  const entries = new Map(before.entries);
  for (const [section, value] of after.entries) {
    const earlier = entries.get(section);
    if (value.kind !== 'map' || earlier?.kind !== 'map' || value.mark !== undefined) {
      const whole = merged(section, earlier, value);
      if (whole === undefined) entries.delete(section);
      else entries.set(section, whole);
      continue;
    }
    const members = new Map(earlier.entries);
    for (const [name, member] of value.entries) {
      const same = members.get(name);
      const isMerged = member.mark === undefined && member.kind === 'map' && same?.kind === 'map';
      const whole = isMerged ? mergedMaps(same, member) : merged('', same, member);
      if (whole === undefined) members.delete(name);
      else members.set(name, whole);
    }
    entries.set(section, { ...value, entries: members });
  }
  return { ...after, entries };
}

export function mergedMaps(before: MapValue, after: MapValue, options = { namesCount: false }): MapValue {
  const entries = new Map(before.entries);
  for (const [key, value] of after.entries) {
    const isName = options.namesCount && value.kind === 'nothing' && value.mark === undefined;
    const member = isName ? value : merged(key, entries.get(key), value);
    if (member === undefined) entries.delete(key);
    else entries.set(key, member);
  }
  return mapValue(after.at, entries);
}

/** Drops `!reset` entries, which have nothing to remove if there is no earlier value. */
function withoutResets(value: ComposeValue): ComposeValue {
  if (value.kind !== 'map') return value;
  const entries = [...value.entries].filter(([, member]) => member.mark !== 'reset');
  return mapValue(
    value.at,
    entries.map(([key, member]) => [key, withoutResets(member)]),
  );
}

function mergedLists(
  name: string,
  before: readonly ComposeValue[],
  after: readonly ComposeValue[],
  at: ComposeValue['at'],
): ComposeValue {
  const items: ComposeValue[] = [...before];
  for (const item of after) {
    const identity = identityOf(name, item);
    const index = identity === undefined ? -1 : items.findIndex((each) => identityOf(name, each) === identity);
    const same = items[index];
    if (same === undefined) items.push(item);
    else
      items[index] = same.kind === 'map' && item.kind === 'map' && name !== 'volumes' ? mergedMaps(same, item) : item;
  }
  return listValue(at, items);
}

function identityOf(name: string, item: ComposeValue): string | undefined {
  if (item.kind === 'text') return mayRepeat.has(name) ? undefined : `=${item.text}`;
  const keys = identities[name];
  if (item.kind !== 'map' || keys === undefined) return undefined;
  const parts = keys.map((key) => {
    const part = item.entries.get(key);
    return part?.kind === 'text' ? part.text : '';
  });
  // A secret without a target is identified by its source, in both the short and the long syntax.
  if (name === 'volumes') return resolvePath('/', parts.join());
  return name === 'ports' ? parts.join('|') : parts.find((part) => part !== '');
}
