import { nameSuggestion } from '@berth/api';
import { type ComposeValue, describeValue, type MapValue } from '../document/compose-value.ts';
import type { Problems } from '../document/problems.ts';
import { extensionProblem } from './extension-keys.ts';

/**
 * How a Compose key is supported. An unsupported key is an error if ignoring it could break the application, and
 * otherwise a warning.
 */
export type KeySupport =
  | { readonly support: 'served'; readonly text: string; readonly below?: KeyTable }
  | { readonly support: 'without effect'; readonly text: string; readonly equivalents: readonly string[] }
  | { readonly support: 'refused'; readonly text: string };

export type KeyTable = Readonly<Record<string, KeySupport>>;

export function supported(text: string, members?: KeyTable): KeySupport {
  return { support: 'served', text, ...(members === undefined ? {} : { below: members }) };
}

/** The key behaves as the Compose specification says, so the manual needs no note. */
export const asSpecified: KeySupport = supported('');

/** `equivalents` are the values that ask for what Berth does anyway. They cause no warning. */
export function ignored(text: string, equivalents: readonly string[] = []): KeySupport {
  return { support: 'without effect', text, equivalents };
}

export function unsupported(text: string): KeySupport {
  return { support: 'refused', text };
}

/**
 * Reports unknown and unsupported keys as errors, and ignored keys as warnings. `*` in a table matches user-defined
 * names. Extension keys (`x-`) are never errors.
 */
export function checkKeys(value: MapValue, table: KeyTable, problems: Problems, section?: string): void {
  for (const [name, member] of value.entries) {
    const fact = Object.hasOwn(table, name) ? table[name] : table['*'];
    if (name.startsWith('x-')) checkExtension(name, member, problems, section);
    else if (fact === undefined) problems.error(member.at, `unknown key${nameSuggestion(name, Object.keys(table))}`);
    else if (fact.support === 'served') checkBelow(member, fact.below, problems);
    else if (!isEmptyOrFalse(member)) {
      if (fact.support === 'refused') problems.error(member.at, `not supported: ${fact.text}`);
      else if (member.kind !== 'text' || !fact.equivalents.includes(member.text))
        problems.warn(member.at, `ignored: ${fact.text}`, { topic: `\`${name}\`` });
    }
  }
}

function checkExtension(name: string, { at }: ComposeValue, problems: Problems, section?: string): void {
  const problem = extensionProblem(name, section);
  if (problem !== undefined) problems.warnOfDanger(at, `ignored-key:${name}`, `ignored: ${problem}`);
}

function checkBelow(member: ComposeValue, table: KeyTable | undefined, problems: Problems): void {
  if (table === undefined) return;
  if (member.kind === 'map') checkKeys(member, table, problems);
  else if (member.kind === 'list') for (const item of member.items) checkBelow(item, table, problems);
  else if (member.kind === 'text' && member.text !== '') {
    problems.error(
      member.at,
      `expected a map with ${Object.keys(table).slice(0, 3).join(', ')} …, got ${describeValue(member)}`,
    );
  }
}

function isEmptyOrFalse(value: ComposeValue): boolean {
  switch (value.kind) {
    case 'nothing':
      return true;
    case 'text':
      return value.text === '' || value.text === 'false';
    case 'list':
      return value.items.length === 0;
    case 'map':
      return value.entries.size === 0;
  }
}

/** Every key with its path, for the manual. */
export function keyRows(table: KeyTable, path = ''): readonly (readonly [string, KeySupport])[] {
  return Object.entries(table).flatMap(([name, fact]): readonly (readonly [string, KeySupport])[] => {
    const key = path === '' ? name : `${path}.${name}`;
    return [[key, fact], ...(fact.support === 'served' && fact.below !== undefined ? keyRows(fact.below, key) : [])];
  });
}
