import {
  configKeys,
  type KeySupport,
  keyRows,
  networkKeys,
  projectKeys,
  secretKeys,
  serviceKeys,
  volumeKeys,
} from '@berth/compose';
import { codes, type PageRow, type TableSource } from './page-rows.ts';

const page = 'docs/stacks.md';

export const stackTables: readonly TableSource[] = [
  { page, heading: 'Keys of services', rows: () => rowsOfFate('served', keyRows(serviceKeys)) },
  { page, heading: 'Service keys without effect', rows: () => rowsOfFate('without effect', keyRows(serviceKeys)) },
  { page, heading: 'Refused service keys', rows: () => rowsOfFate('refused', keyRows(serviceKeys)) },
  {
    page,
    heading: 'Other keys',
    rows: () =>
      rowsOf([
        ...keyRows(projectKeys),
        ...keyRows(networkKeys, 'networks.*'),
        ...keyRows(volumeKeys, 'volumes.*'),
        ...keyRows(configKeys, 'configs.*'),
        ...keyRows(secretKeys, 'secrets.*'),
      ]),
  },
];

const nameOf = ([key]: readonly [string, KeySupport]): string => key;
const fates = ['served', 'without effect', 'refused'] as const;

type Fate = (typeof fates)[number];

/** What is served comes first, then what is not, with its fate. */
function rowsOf(keys: readonly (readonly [string, KeySupport])[]): readonly PageRow[] {
  return fates.flatMap((support) =>
    rowsOfFate(support, keys).map(([names = '', text = '']) => [
      names,
      support === 'served' ? text : `${support}: ${text}`,
    ]),
  );
}

/** One row for all keys of which the same is true. */
function rowsOfFate(support: Fate, keys: readonly (readonly [string, KeySupport])[]): readonly PageRow[] {
  const ofFate = keys.filter(([, fact]) => fact.support === support && fact.text !== '');
  return [...Map.groupBy(ofFate, ([, { text }]) => text)].map(([text, alike]) => [
    codes(gathered(alike.map(nameOf), keys.map(nameOf))),
    text,
  ]);
}

/** `KEY.*` in place of all keys below one, when all of them are among these. */
function gathered(keys: readonly string[], all: readonly string[]): readonly string[] {
  const names = keys.map((key) => {
    const above = key.slice(0, key.lastIndexOf('.') + 1);
    const siblings = all.filter((each) => above !== '' && each.startsWith(above));
    return siblings.length > 1 && siblings.every((each) => keys.includes(each)) ? `${above}*` : key;
  });
  return [...new Set(names)];
}
