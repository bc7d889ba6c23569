import { statusReasons } from '@berth/api';
import { storeErrors } from '@berth/store';
import { code, kept, type TableSource } from './page-rows.ts';

const page = 'docs/errors.md';
const ifYes = (holds: boolean): string => (holds ? 'yes' : '');

export const errorTables: readonly TableSource[] = [
  {
    page,
    heading: 'Reasons of a Status',
    rows: (present) =>
      Object.entries(statusReasons).map(([reason, { httpCode, meaning, retry }]) => [
        code(reason),
        String(httpCode),
        ifYes(retry),
        meaning,
        ...kept(present, code(reason), 4),
      ]),
  },
  {
    page,
    heading: 'Refusals of the store',
    rows: (present) =>
      Object.entries(storeErrors).map(([name, { meaning, outcome, retry }]) => [
        code(name),
        ifYes(retry),
        `${meaning}${outcome === 'unknown' ? ': **outcome unknown**' : ''}`,
        ...kept(present, code(name), 3),
      ]),
  },
];
