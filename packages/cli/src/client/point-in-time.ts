import { parseDurationMs, parseTime } from '@berth/api/basics';
import { InvalidArgumentError } from 'commander';

const dayMs = 86_400_000;

/**
 * Converts a user's point in time to what the server accepts: a revision or an RFC 3339 time. Accepts `-10m`, `02:13`,
 * `02:13:30` and `2026-03-29 02:13`, with an optional zone (`Z`, `+01:00`) that defaults to local time. A time of day
 * means its most recent occurrence.
 */
export function parsePointInTime(text: string, nowMs: number): string {
  const wanted = text.trim();
  if (/^\d{1,15}$/.test(wanted)) return wanted;
  return parsePastTime(text, nowMs, 'a time such as 02:13, "2026-03-29 02:13" or -10m, or a revision');
}

/** Like `parsePointInTime`, without revisions. `expected` describes the forms in an error. */
export function parsePastTime(text: string, nowMs: number, expected: string): string {
  const wanted = text.trim();
  const wallMs = agoMs(wanted, nowMs) ?? timeOfDayMs(wanted, nowMs) ?? dateMs(wanted);
  if (wallMs === undefined) throw new InvalidArgumentError(`expected ${expected}, got "${text}"`);
  if (wallMs > nowMs) throw new InvalidArgumentError(`"${text}" is in the future`);
  return new Date(wallMs).toISOString();
}

/** The parser for flags such as `--at`. */
export function pointInTimeFlag(text: string): string {
  return parsePointInTime(text, Date.now());
}

function agoMs(text: string, nowMs: number): number | undefined {
  const elapsedMs = text.startsWith('-') ? parseDurationMs(text.slice(1)) : undefined;
  return elapsedMs === undefined ? undefined : nowMs - elapsedMs;
}

function timeOfDayMs(text: string, nowMs: number): number | undefined {
  const [, time, zone = ''] = /^(\d\d?:\d\d(?::\d\d)?) ?(Z|[+-]\d\d:\d\d)?$/i.exec(text) ?? [];
  if (time === undefined) return undefined;
  // The date depends on the given time zone, so try the days around today, latest first.
  const days = [1, 0, -1, -2].map((shift) => new Date(nowMs + shift * dayMs));
  const dates = days.map((day) => (zone === '' ? localDate(day) : day.toISOString().slice(0, 10)));
  return dates
    .map((date) => dateMs(`${date} ${time}${zone}`))
    .find((wallMs) => wallMs !== undefined && wallMs <= nowMs);
}

function dateMs(text: string): number | undefined {
  const [, date, hour, minute, second = '00', fraction = '', zone] =
    /^(\d{4}-\d\d-\d\d)[ Tt](\d\d?):(\d\d)(?::(\d\d)(\.\d{1,9})?)? ?([Zz]|[+-]\d\d:\d\d)?$/.exec(text) ?? [];
  if (date === undefined || hour === undefined) return undefined;
  const timestamp = `${date}T${hour.padStart(2, '0')}:${minute}:${second}${fraction}`;
  // Reject dates such as February 30, which Date would roll over into March.
  if (parseTime(`${timestamp}Z`) === undefined) return undefined;
  return zone === undefined ? new Date(timestamp).getTime() : parseTime(`${timestamp}${zone}`);
}

/** Formats local time as `2026-03-29 02:13:04`, which `--at` accepts. */
export function localTime(time: string | number): string {
  const date = new Date(time);
  const clock = [date.getHours(), date.getMinutes(), date.getSeconds()].map((part) => String(part).padStart(2, '0'));
  return `${localDate(date)} ${clock.join(':')}`;
}

function localDate(date: Date): string {
  const parts = [date.getFullYear(), date.getMonth() + 1, date.getDate()];
  return parts.map((part) => String(part).padStart(2, '0')).join('-');
}
