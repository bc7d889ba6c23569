import { features } from '@berth/api';
import { cellLines, code, type TableSource } from './page-rows.ts';

export const featureTables: readonly TableSource[] = [
  {
    page: 'docs/reference/upgrades.md',
    heading: 'Features',
    rows: () =>
      [
        ...Map.groupBy(Object.values(features), ({ earlier, needs, since }) => `${since} ${needs} ${earlier}`).values(),
      ].flatMap((alike) =>
        alike
          .slice(0, 1)
          .map(({ earlier, needs, since }) => [
            cellLines(alike.map(({ title }) => title)),
            code(since),
            needs === 'both' ? 'servers and nodes' : needs,
            earlier,
          ]),
      ),
  },
];
