import { features } from '@berth/api';
import { code, type TableSource } from './page-rows.ts';

export const featureTables: readonly TableSource[] = [
  {
    page: 'docs/reference/upgrades.md',
    heading: 'Features',
    rows: () =>
      Object.values(features).map(({ earlier, needs, since, title }) => [
        title,
        code(since),
        needs === 'both' ? 'servers and nodes' : needs,
        earlier,
      ]),
  },
];
