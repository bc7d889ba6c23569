// Times here are either instants, in milliseconds since the epoch, or wall times, which are instants plus the zone's offset.
import type { CronFields, CronSchedule } from './cron-schedule.ts';

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;
/** The search limit, for schedules that never match, such as February 30. */
const searchMaxMs = 5 * 366 * dayMs;

/**
 * The first time of a schedule after a moment, both in milliseconds since the epoch; undefined when there is none. An interval counts from `afterMs`.
 *
 * As in Debian's cron, a schedule with fixed hours runs once where the clocks are changed: a time that is skipped is due at the change, and one that is
 * repeated only the first time.
 */
export function nextCronTime(schedule: CronSchedule, timeZone: string, afterMs: number): number | undefined {
  if (schedule.kind === 'interval') return Math.floor(afterMs / 1_000) * 1_000 + schedule.everyMs;
  let fromMs = Math.floor(afterMs / minuteMs) * minuteMs;
  let period = zoned(fromMs, temporalZone(timeZone));
  while (fromMs < afterMs + searchMaxMs) {
    const wallMs = nextWallTime(schedule, fromMs + offsetMsOf(period));
    if (wallMs === undefined) return undefined;
    const ms = wallMs - offsetMsOf(period);
    const change = period.getTimeZoneTransition('next');
    if (change === null || ms < change.epochMilliseconds) {
      if (!(schedule.hasFixedHours && isRepeated(zoned(ms, period.timeZoneId)))) return ms;
      fromMs = ms;
    } else {
      const changeMs = Math.ceil(change.epochMilliseconds / minuteMs) * minuteMs;
      if (schedule.hasFixedHours && wallMs < changeMs + offsetMsOf(change)) return changeMs;
      [period, fromMs] = [change, changeMs - minuteMs];
    }
  }
  return undefined;
}

/** The first wall time after `afterMs`, a whole minute, that the fields allow. */
function nextWallTime(schedule: CronFields, afterMs: number): number | undefined {
  const startOfNext = (ms: number, unitMs: number): number => (Math.floor(ms / unitMs) + 1) * unitMs;
  let ms = afterMs + minuteMs;
  while (ms < afterMs + searchMaxMs) {
    const nextDayMs = startOfNext(ms, dayMs);
    if (!isDay(schedule, zoned(ms, 'UTC'))) ms = nextDayMs;
    while (ms < nextDayMs) {
      if (!schedule.hours.has(Math.floor(ms / hourMs) % 24)) ms = startOfNext(ms, hourMs);
      else if (!schedule.minutes.has((ms / minuteMs) % 60)) ms += minuteMs;
      else return ms;
    }
  }
  return undefined;
}

/** Whether the clocks showed the same time once before, and were then set back. */
function isRepeated(time: Temporal.ZonedDateTime): boolean {
  return !time.toPlainDateTime().toZonedDateTime(time.timeZoneId, { disambiguation: 'earlier' }).equals(time);
}

/** The latest time of a schedule in `(afterMs, untilMs]`, and whether there were others before it. */
export function latestCronTime(
  schedule: CronSchedule,
  timeZone: string,
  afterMs: number,
  untilMs: number,
): { readonly ms: number; readonly isFirst: boolean } | undefined {
  const first = nextCronTime(schedule, timeZone, afterMs);
  if (first === undefined || first > untilMs) return undefined;
  if (schedule.kind === 'interval') {
    const ms = first + Math.floor((untilMs - first) / schedule.everyMs) * schedule.everyMs;
    return { ms, isFirst: ms === first };
  }
  // For a long interval, scan only its end, widening the window until a time is found.
  let latest = first;
  for (const backMs of [hourMs, dayMs, 32 * dayMs, 367 * dayMs]) {
    const fromMs = Math.max(afterMs, untilMs - backMs);
    let next = nextCronTime(schedule, timeZone, fromMs);
    const found = next !== undefined && next <= untilMs;
    while (next !== undefined && next <= untilMs) {
      latest = next;
      next = nextCronTime(schedule, timeZone, next);
    }
    if (found || fromMs === afterMs) break;
  }
  return { ms: latest, isFirst: latest === first };
}

function isDay({ days, eitherDay, months, weekdays }: CronFields, date: Temporal.ZonedDateTime): boolean {
  if (!months.has(date.month)) return false;
  const [byDay, byWeekday] = [days.has(date.day), weekdays.has(date.dayOfWeek % 7)];
  return eitherDay ? byDay || byWeekday : byDay && byWeekday;
}

function zoned(ms: number, zone: string): Temporal.ZonedDateTime {
  return Temporal.Instant.fromEpochMilliseconds(ms).toZonedDateTimeISO(zone);
}

/** In whole minutes, which some zones did not have before 1972. */
function offsetMsOf({ offsetNanoseconds }: Temporal.ZonedDateTime): number {
  return Math.floor(offsetNanoseconds / 1e6 / minuteMs) * minuteMs;
}

const temporalZones = new Map<string, string>();

/**
 * Validation accepts every name that `Intl` knows, and Temporal throws for its aliases, such as `PST`. The obsolete
 * zones `SystemV/…` are aliases of no other zone, and get their standard time.
 */
function temporalZone(timeZone: string): string {
  const resolved =
    temporalZones.get(timeZone) ?? new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;
  temporalZones.set(timeZone, resolved);
  return resolved.replace(/^SystemV\/\D+(\d+).*/, 'Etc/GMT+$1');
}
