import { statusReasons } from '@berth/api/basics';
import { storeErrors } from '@berth/store';
import { code, preservedCells, type TableSource } from './page-rows.ts';

const page = 'docs/reference/errors.md';
const ifYes = (holds: boolean): string => (holds ? 'yes' : '');

export const errorTables: readonly TableSource[] = [
  {
    page,
    heading: 'API status reasons',
    rows: (existing) =>
      Object.entries(statusReasons).map(([reason, { httpCode, meaning, retry }]) => [
        code(reason),
        String(httpCode),
        ifYes(retry),
        meaning,
        ...preservedCells(existing, code(reason), 4),
      ]),
  },
  {
    page,
    heading: 'Store errors',
    rows: (existing) =>
      Object.entries(storeErrors).map(([name, { meaning, outcome, retry }]) => [
        code(name),
        ifYes(retry),
        `${meaning}${outcome === 'unknown' ? ': **outcome unknown**' : ''}`,
        ...preservedCells(existing, code(name), 3),
      ]),
  },
];
