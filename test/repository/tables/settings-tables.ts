import { annotationTable, offlineStartLabel, regionLabel, resources, zoneLabel } from '@berth/api';
import { proxyNodeLabel, publicDnsLabel } from '@berth/api/ingress';
import { parseServerOptions, sharedFlags } from '../../../packages/control-plane/src/server-options.ts';
import { settingsConfigMaps } from '../../../packages/control-plane/src/settings/config-maps.ts';
import { code, codes, preservedCells, type TableSource } from './page-rows.ts';

const annotations = Object.values(annotationTable)
  .flat()
  .filter(({ setBy }) => setBy !== 'controller');
const annotationRows = (rules: typeof annotations) => [[codes(rules.map(({ key }) => key))]];

const tables: Readonly<Record<string, TableSource['rows']>> = {
  'Server flags': () => [
    [codes(Object.keys(sharedFlags(parseServerOptions([], { readFile: () => '' }))).map((flag) => `--${flag}`))],
  ],
  ConfigMaps: (existing) =>
    settingsConfigMaps.map(({ key, mayDelete, schema }) => {
      const [keys = '', ...rest] = preservedCells(existing, code(key), 2);
      return [
        code(key),
        mayDelete ? 'yes' : 'no',
        typeof schema === 'function' ? keys : codes(Object.keys(schema)),
        ...rest,
      ];
    }),
  'Annotations of kube-system': () =>
    annotationRows(annotations.filter(({ effect }) => effect.startsWith('On `kube-system`'))),
  'Default Entrance': () => {
    const { type } = resources.entrances.message.fields.spec;
    return [[codes(type.kind === 'message' ? Object.keys(type.message.fields) : [])]];
  },
  'Node labels': (existing) =>
    [
      regionLabel,
      zoneLabel,
      proxyNodeLabel,
      publicDnsLabel,
      offlineStartLabel,
      'node.kubernetes.io/exclude-from-external-load-balancers',
    ].map((label) => [code(label), ...preservedCells(existing, code(label), 1)]),
  'Node annotations': () => annotationRows(annotations.filter(({ kinds }) => kinds.includes('Node'))),
};

export const settingsTables: readonly TableSource[] = Object.entries(tables).map(([heading, rows]) => ({
  page: 'docs/reference/settings.md',
  heading,
  rows,
}));
