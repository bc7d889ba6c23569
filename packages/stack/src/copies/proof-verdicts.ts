// Whether the tables of a backup show that it has the data.

import { type CountedDatabase, uncountedRows } from '@berth/api';
import type { ReportLine } from '@berth/api/stack';
import { listed, noDatabaseText, tableLines, totalRows } from './table-losses.ts';
import { inconclusive, type Verdict } from './verdicts.ts';

/** The counts of the last passed proof, and when its backup began. */
export interface EarlierProof {
  readonly time: string;
  readonly tables: readonly CountedDatabase[];
}

const line = (result: ReportLine['result'], text: string): ReportLine => ({ subject: 'data', result, text });
const counted = (count: number, noun: string): string =>
  `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;

/** The tables of each database, the largest first. */
export function inventoryLines(databases: readonly CountedDatabase[]): readonly ReportLine[] {
  return databases.flatMap(({ name, place, problem, tables }) => {
    const title = name === '' ? place : `${name} in ${place}`;
    const all = Object.entries(tables).map(([table, rows]) => ({ table, rows: rows ?? uncountedRows }));
    const isUnknown = ({ rows }: (typeof all)[number]): boolean => rows === uncountedRows;
    const sorted = all.toSorted(
      (one, other) => Number(isUnknown(other)) - Number(isUnknown(one)) || Math.abs(other.rows) - Math.abs(one.rows),
    );
    const total = totalRows(Object.values(tables));
    const names = sorted.map(
      ({ rows, table }) =>
        `${table} ${rows === uncountedRows ? '(not counted)' : `${rows < 0 ? 'about ' : ''}${Math.abs(rows).toLocaleString('en')}`}`,
    );
    const precision = total.isEstimate ? 'about ' : all.some(isUnknown) ? 'at least ' : '';
    const text = `${title} has ${counted(all.length, 'table')} and ${precision}${counted(total.rows, 'row')}: ${listed(names)}`;
    if (problem !== undefined) return line('unchecked', `the tables of ${title}: ${problem}`);
    return all.length === 0 ? [] : line('passed', text);
  });
}

/**
 * An empty database is healthy, and an installer answers 200, so only the tables show an empty backup. A server has
 * databases without tables of its own, so it fails only if none has any.
 */
export function proofLines(
  databases: readonly CountedDatabase[],
  earlier: EarlierProof | undefined,
  accepted: readonly string[],
): readonly ReportLine[] {
  const empty = [...Map.groupBy(databases, ({ place }) => place)].filter(([, own]) =>
    own.every(({ problem, tables }) => problem === undefined && Object.keys(tables).length === 0),
  );
  const compared = earlier ? tableLines({ before: earlier.tables, after: databases, draining: [], accepted }) : [];
  const changes = compared.filter(({ result }) => result !== 'unchecked');
  const isFirst = earlier === undefined && databases.length > 0;
  return [
    ...inventoryLines(databases),
    ...empty.map(([place]) => line('failed', `the database in ${place} has no tables`)),
    ...changes.map((each) => ({ ...each, text: `since the backup of ${earlier?.time}, ${each.text}` })),
    ...(isFirst ? [line('unchecked', 'no earlier backup has been proven, so lost rows cannot be noticed yet')] : []),
    ...(databases.length === 0 ? [line('unchecked', noDatabaseText())] : []),
  ];
}

/** Undefined if the data has passed. A backup is not proven while a database cannot be read. */
export function dataVerdict(databases: readonly CountedDatabase[], lines: readonly ReportLine[]): Verdict | undefined {
  const faults = lines.filter(({ result }) => result === 'failed').map(({ text }) => text);
  if (faults.length > 0) return { phase: 'Failed', message: listed(faults, '; ') };
  const unread = databases.find(({ problem }) => problem !== undefined);
  return unread && inconclusive(`the tables of ${unread.place} cannot be read: ${unread.problem}`);
}

/** An application creates tables at its start, so the later count only adds servers that have started since. */
export function firstCounts(
  first: readonly CountedDatabase[],
  later: readonly CountedDatabase[],
): readonly CountedDatabase[] {
  const servers = later.filter(({ place }) => !place.startsWith('volume '));
  return [...first, ...servers.filter(({ place }) => !first.some((each) => each.place === place))];
}
