import {
  configKeys,
  differences,
  type KeySupport,
  keyRows,
  networkKeys,
  projectKeys,
  secretKeys,
  serviceKeys,
  volumeKeys,
} from '@berth/compose';
import { codes, type PageRow, type TableSource } from './page-rows.ts';

const page = 'docs/reference/compose-keys.md';

export const stackTables: readonly TableSource[] = [
  {
    page: 'docs/reference/stacks.md',
    heading: 'Differences from Compose',
    rows: () =>
      Object.entries(differences).map(([id, { berth, compose, reason, shows }]) => [
        `${codes([id])}<br>${shows === undefined ? 'warning' : 'note'}`,
        `**Compose:** ${compose}<br>**Berth:** ${berth}<br>**Reason** (${reason.kind}): ${reason.text}`,
      ]),
  },
  { page, heading: 'Service keys with differences', rows: () => rowsWithSupport('served', keyRows(serviceKeys)) },
  { page, heading: 'Service keys without effect', rows: () => rowsWithSupport('without effect', keyRows(serviceKeys)) },
  { page, heading: 'Unsupported service keys', rows: () => rowsWithSupport('refused', keyRows(serviceKeys)) },
  {
    page,
    heading: 'Top-level, network, volume, config and secret keys',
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
const supportLevels = ['served', 'without effect', 'refused'] as const;

type SupportLevel = (typeof supportLevels)[number];

const prefixes: Readonly<Record<SupportLevel, string>> = {
  served: '',
  'without effect': 'no effect: ',
  refused: 'unsupported: ',
};

/** Lists the supported keys first, and then the others with their support level. */
function rowsOf(keys: readonly (readonly [string, KeySupport])[]): readonly PageRow[] {
  return supportLevels.flatMap((support) =>
    rowsWithSupport(support, keys).map(([names = '', text = '']) => [names, prefixes[support] + text]),
  );
}

/** Puts keys with the same description into one row. */
function rowsWithSupport(support: SupportLevel, keys: readonly (readonly [string, KeySupport])[]): readonly PageRow[] {
  const matching = keys.filter(([, fact]) => fact.support === support && fact.text !== '');
  return [...Map.groupBy(matching, ([, { text }]) => text)].map(([text, alike]) => [
    codes(collapseKeys(alike.map(nameOf), keys.map(nameOf))),
    text,
  ]);
}

/** Replaces the keys below `KEY` with `KEY.*` if the list contains all of them. */
function collapseKeys(keys: readonly string[], all: readonly string[]): readonly string[] {
  const names = keys.map((key) => {
    const above = key.slice(0, key.lastIndexOf('.') + 1);
    const siblings = all.filter((each) => above !== '' && each.startsWith(above));
    return siblings.length > 1 && siblings.every((each) => keys.includes(each)) ? `${above}*` : key;
  });
  return [...new Set(names)];
}
