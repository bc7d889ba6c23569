// Whether the tables of a backup show that it has the data.
import type { DataReport } from '@berth/api/databases';
import type { ReportLine } from '@berth/api/stack';
import { counted, gapTexts, listed, nounsOf, titleOf, type VolumeNames } from './report-words.ts';
import { inconclusive, type Verdict } from './verdicts.ts';

const line = (result: ReportLine['result'], text: string): ReportLine => ({ subject: 'data', result, text });

/** The tables of each database, the largest first. */
export function inventoryLines({ gaps, tables }: DataReport, names: VolumeNames): readonly ReportLine[] {
  const byDatabase = Map.groupBy(tables, ({ rows: _rows, table: _table, ...place }) => titleOf(place, names));
  return [
    ...[...byDatabase].map(([title, own]) => {
      const { row, table } = nounsOf(own[0] ?? {});
      const sorted = own.toSorted((one, other) => other.rows - one.rows);
      const total = own.reduce((sum, { rows }) => sum + rows, 0);
      const each = sorted.map(({ rows, table: name }) => `${name} ${rows.toLocaleString('en')}`);
      return line('passed', `${title} has ${counted(own.length, table)} and ${counted(total, row)}: ${listed(each)}`);
    }),
    ...gapTexts(gaps, names).map((text) => line('unchecked', text)),
  ];
}

/** Undefined if the data has passed. */
export function dataVerdict({ gaps }: DataReport, names: VolumeNames): Verdict | undefined {
  return gaps.length === 0 ? undefined : inconclusive(listed(gapTexts(gaps, names), '; '));
}
