// The words with which the report of a copy names data.
import { volumeLabelOf } from '@berth/api';
import { isPinClaim } from '@berth/api/backup';
import type { DataGap, DataPlace } from '@berth/api/databases';
import type { CopyData } from './copy-data.ts';

/** By each claim of a copy that has data of its source, the name by which the user knows it. */
export type VolumeNames = ReadonlyMap<string, string>;

/** A line names this many things. */
const namedMax = 8;

export function listed(names: readonly string[], separator = ', '): string {
  const more = names.length > namedMax ? ` and ${names.length - namedMax} more` : '';
  return names.slice(0, namedMax).join(separator) + more;
}

export const counted = (count: number, noun: string): string =>
  `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;

export function volumeNames({ directories, emptyDirectories, sources }: CopyData): VolumeNames {
  return new Map([
    ...sources.flatMap((claim) =>
      isPinClaim(claim) ? [] : [[claim.metadata.name ?? '', volumeLabelOf(claim)] as const],
    ),
    ...[...directories].flatMap(([path, claim]) => (emptyDirectories.includes(path) ? [] : [[claim, path] as const])),
  ]);
}

/** What a kind of database has in place of tables and rows. */
export function nounsOf({ kind }: Pick<DataPlace, 'kind'>): Readonly<Record<'table' | 'row', string>> {
  if (kind === 'redis') return { table: 'database', row: 'key' };
  if (kind === 'mongodb') return { table: 'collection', row: 'document' };
  return { table: 'table', row: kind === undefined ? 'file' : 'row' };
}

/** `orders.total of shop in db`, `app.db in data`, or `uploads/avatars`. */
export function titleOf(place: DataPlace, names: VolumeNames): string {
  const { claim, column, database, kind, service, table } = place;
  const volume = names.get(claim) ?? claim;
  if (kind === undefined) return table === undefined ? volume : `${volume}/${table}`;
  const parts = [column === undefined ? table : `${table}.${column}`, database].filter(Boolean);
  return [parts.join(' of '), service ?? volume].filter(Boolean).join(' in ');
}

/** The names that accept a finding about this place. Each covers more than the one before. */
export function acceptingNames(place: DataPlace, names: VolumeNames): readonly string[] {
  const { claim, column, database, kind, service, table } = place;
  const whole = [service ?? [], names.get(claim) ?? claim].flat();
  if (kind === undefined) return [...new Set([titleOf(place, names), ...whole])];
  const owner = database || service;
  const parts = [column === undefined ? [] : `${table}.${column}`, table ?? []].flat();
  return [...parts.flatMap((part) => [`${owner}/${part}`, part]), ...(database ? [database] : []), ...whole];
}

/** One text for the places that were not read for the same reason. */
export function gapTexts(gaps: readonly DataGap[], names: VolumeNames): readonly string[] {
  return [
    ...Map.groupBy(gaps, ({ cause, problem }) => `${cause === 'timeout' ? 'timed out' : 'failed'}: ${problem}`),
  ].map(([result, own]) => `reading ${listed([...new Set(own.map((each) => titleOf(each, names)))])} has ${result}`);
}
