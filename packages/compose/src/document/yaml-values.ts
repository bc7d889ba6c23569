import type { YamlNode } from '@berth/api';
import { below, type ComposeValue, type Mark, type Origin, type SourceFile, valueMark } from './compose-value.ts';
import {
  InterpolationError,
  interpolate,
  referencedNames,
  type ServiceVariables,
  type Variables,
  withOwnVariables,
} from './interpolation.ts';
import type { Problems } from './problems.ts';

interface Reading {
  readonly variables: Variables;
  readonly serviceVariables?: ServiceVariables | undefined;
  readonly problems: Problems;
}

type MapNode = Extract<YamlNode, { readonly kind: 'map' }>;

/**
 * Converts a YAML document to interpolated values with locations. As in Compose, and unlike in manifests, a map's own
 * key always overrides one merged by `<<`, and a duplicate key is an error.
 */
export function composeValues(root: YamlNode, source: SourceFile, reading: Reading): ComposeValue {
  return composeValue(root, { source, start: root.start, path: '' }, reading);
}

const nothing: ReadonlySet<string> = new Set(['', '~', 'null', 'Null', 'NULL']);

function composeValue(node: YamlNode, at: Origin, reading: Reading): ComposeValue {
  const mark = markOf(node.tag);
  const marked = mark === undefined ? { at } : { at, mark };
  switch (node.kind) {
    case 'alias':
      return composeValue(node.target, at, reading);
    case 'list': {
      const items = node.items.map((item, index) =>
        composeValue(item, { ...below(at, index), start: item.start }, reading),
      );
      return { ...marked, kind: 'list', items };
    }
    case 'map':
      return { ...marked, kind: 'map', entries: entriesOf(node, at, reading) };
    case 'text':
      if (node.isPlain && nothing.has(node.text)) return { ...marked, kind: 'nothing' };
      if (node.isPlain && !node.text.includes('$'))
        return { ...marked, kind: 'text', text: node.text, isUnquoted: true };
      return { ...marked, kind: 'text', ...textOf(node.text, at, reading) };
  }
}

function markOf(tag: string | undefined): Mark | undefined {
  return tag === '!reset' ? 'reset' : tag === '!override' ? 'override' : undefined;
}

/** Gives a `valueMark` in place of each value. The project's name is that of the stack, which is no secret. */
export function markedVariables(variables: Variables): Variables {
  return {
    get(name) {
      const value = variables.get(name);
      return value && name !== 'COMPOSE_PROJECT_NAME' ? valueMark(name) : value;
    },
  };
}

function textOf(
  written: string,
  at: Origin,
  { problems, variables }: Reading,
): { readonly text: string; readonly at: Origin } {
  try {
    const text = interpolate(written, variables, (name) =>
      problems.warn({ ...at, path: '' }, `the variable ${name} is not set: using an empty string`),
    );
    if (!written.replaceAll('$$', '').includes('$')) return { text, at };
    const marked = interpolate(written, markedVariables(variables), () => {});
    return { text, at: { ...at, variables: referencedNames(written), ...(marked !== text && { written: marked }) } };
  } catch (error) {
    if (!(error instanceof InterpolationError)) throw error;
    problems.error(at, error.message);
    return { text: '', at };
  }
}

function entriesOf({ pairs }: MapNode, at: Origin, reading: Reading): ReadonlyMap<string, ComposeValue> {
  const entries = new Map<string, ComposeValue>();
  const merged: YamlNode[] = [];
  for (const { key, value } of pairs) {
    const name = resolved(key);
    if (name.kind !== 'text') continue;
    if (name.isPlain && name.text === '<<') {
      const target = resolved(value);
      merged.push(...(target.kind === 'list' ? target.items : [target]));
      continue;
    }
    const place = { ...below(at, name.text), start: key.start };
    if (entries.has(name.text)) reading.problems.error(place, 'duplicate key');
    const own = at.path === 'services' ? reading.serviceVariables?.(name.text) : undefined;
    entries.set(
      name.text,
      composeValue(value, place, { ...reading, variables: withOwnVariables(reading.variables, own) }),
    );
  }
  for (const node of merged.map(resolved)) {
    if (node.kind !== 'map') continue;
    for (const [name, value] of entriesOf(node, at, reading)) if (!entries.has(name)) entries.set(name, value);
  }
  return entries;
}

function resolved(node: YamlNode): Exclude<YamlNode, { readonly kind: 'alias' }> {
  return node.kind === 'alias' ? resolved(node.target) : node;
}
