import { parseDuration } from '../cel/value/time-text.ts';

export type CronSchedule = CronFields | CronInterval;

/** `@every 1h`. */
interface CronInterval {
  readonly kind: 'interval';
  readonly everyMs: number;
}

/** A cron schedule: the values that each field allows. */
export interface CronFields {
  readonly kind: 'fields';
  readonly minutes: ReadonlySet<number>;
  readonly hours: ReadonlySet<number>;
  readonly days: ReadonlySet<number>;
  readonly months: ReadonlySet<number>;
  /** 0 is Sunday. */
  readonly weekdays: ReadonlySet<number>;
  /** Both days and weekdays are restricted, so a date needs to match only one of them. */
  readonly eitherDay: boolean;
  /**
   * The schedule lists specific hours, so it follows the wall clock across daylight saving changes. Others follow
   * elapsed time.
   */
  readonly hasFixedHours: boolean;
}

interface CronField {
  readonly name: string;
  readonly min: number;
  readonly max: number;
  /** Names for the values, starting at `min`. */
  readonly words?: readonly string[];
}

const monthWords = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];
const weekdayWords = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'];

const fields: readonly CronField[] = [
  { name: 'minute', min: 0, max: 59 },
  { name: 'hour', min: 0, max: 23 },
  { name: 'day of the month', min: 1, max: 31 },
  { name: 'month', min: 1, max: 12, words: monthWords },
  { name: 'day of the week', min: 0, max: 6, words: weekdayWords },
];

const shortcuts: Readonly<Record<string, string>> = {
  '@yearly': '0 0 1 1 *',
  '@annually': '0 0 1 1 *',
  '@monthly': '0 0 1 * *',
  '@weekly': '0 0 * * 0',
  '@daily': '0 0 * * *',
  '@midnight': '0 0 * * *',
  '@hourly': '0 * * * *',
};

const everyPrefix = '@every ';
/** Jobs are named after their minute, so there can be only one in each. */
const intervalMinMs = 60_000;

/** Returns the error, or undefined if the schedule is valid. */
export function cronScheduleError(text: string): string | undefined {
  const schedule = parseCronSchedule(text);
  return typeof schedule === 'string' ? schedule : undefined;
}

/** Parses five fields, a shortcut such as `@daily`, or `@every DURATION`. Returns an error as a string. */
export function parseCronSchedule(text: string): CronSchedule | string {
  if (text.startsWith(everyPrefix)) return parseInterval(text.slice(everyPrefix.length));
  const parts = (shortcuts[text.trim()] ?? text).trim().split(/\s+/);
  if (parts.length !== fields.length)
    return `expected exactly ${fields.length} fields (minute hour day month weekday), found ${parts.length}`;
  const sets: ReadonlySet<number>[] = [];
  for (const [index, field] of fields.entries()) {
    const allowed = parseField(parts[index] ?? '', field);
    if (typeof allowed === 'string') return allowed;
    sets.push(allowed);
  }
  const [minutes, hours, days, months, weekdays] = sets as [
    Set<number>,
    Set<number>,
    Set<number>,
    Set<number>,
    Set<number>,
  ];
  // As in Kubernetes, and unlike in some crons, a star with a step limits its field.
  const isLimited = (part = ''): boolean => !part.split(',').some((range) => /^[*?](?:-[^/]*)?(?:\/1)?$/.test(range));
  const eitherDay = isLimited(parts[2]) && isLimited(parts[4]);
  const hasFixedHours = hours.size < 24 && !/[*?]/.test(parts[1] ?? '');
  return { kind: 'fields', minutes, hours, days, months, weekdays, eitherDay, hasFixedHours };
}

function parseInterval(text: string): CronInterval | string {
  const duration = parseDuration(text);
  if (duration === undefined)
    return `expected a duration such as 90s or 1h30m after @every, found ${JSON.stringify(text)}`;
  return { kind: 'interval', everyMs: Math.max(intervalMinMs, Number(duration.nanos / 1_000_000_000n) * 1_000) };
}

function parseField(text: string, field: CronField): ReadonlySet<number> | string {
  const allowed = new Set<number>();
  // Like Kubernetes, skip empty items of a list.
  const parts = text.split(',').filter((part) => part !== '');
  for (const part of parts.length === 0 ? [text] : parts) {
    const range = parseRange(part, field);
    if (typeof range === 'string') return range;
    for (let value = range.first; value <= range.last; value += range.step) allowed.add(value);
  }
  return allowed;
}

function parseRange(text: string, field: CronField): { first: number; last: number; step: number } | string {
  const [span = '', stepText, ...rest] = text.split('/');
  const step = stepText === undefined ? 1 : Number(stepText);
  const wrong = `${JSON.stringify(text)} is not a valid ${field.name}: expected a number from ${field.min} to ${field.max}, a range, a list or *`;
  if (rest.length > 0 || !Number.isSafeInteger(step) || step < 1 || stepText === '') return wrong;
  // Kubernetes ignores the end of a range that begins with a star.
  if (/^[*?](?:-|$)/.test(span)) return { first: field.min, last: field.max, step };
  const [from = '', to, ...more] = span.split('-');
  const first = parseValue(from, field);
  const last = to === undefined ? (stepText === undefined ? first : field.max) : parseValue(to, field);
  if (more.length > 0 || first === undefined || last === undefined || first > last) return wrong;
  return { first, last, step };
}

function parseValue(text: string, { max, min, words = [] }: CronField): number | undefined {
  const word = words.indexOf(text.toLowerCase());
  if (word >= 0) return min + word;
  if (!/^[0-9]{1,2}$/.test(text)) return undefined;
  const value = Number(text);
  return value >= min && value <= max ? value : undefined;
}
