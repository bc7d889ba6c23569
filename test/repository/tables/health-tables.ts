import { problemCodes } from '@berth/api';
import { code, type TableSource } from './page-rows.ts';

export const healthTables: readonly TableSource[] = [
  {
    page: 'docs/reference/health.md',
    heading: 'Problems',
    rows: () =>
      Object.entries(problemCodes).map(([name, { action, meaning, severity }]) => [
        code(name),
        severity,
        meaning,
        action.replaceAll('{name}', 'NAME').replaceAll('{object}', 'KIND/NAME').replaceAll('"', '`'),
      ]),
  },
];
