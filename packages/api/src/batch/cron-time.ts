import { civilFromDays, daysFromCivil } from '../text/time.ts';
import type { CronFields, CronSchedule } from './cron-schedule.ts';

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;
/** The search limit, for schedules that never match, such as February 30. */
const searchMaxMs = 5 * 366 * dayMs;
/** No zone changes its clocks twice within this time, or by as much. */
const changesApartMs = 2 * dayMs;

/**
 * Times here are either instants, in milliseconds since the epoch, or wall times, which are instants plus the zone's
 * offset.
 */
type OffsetAt = (ms: number) => number;

/**
 * The first time of a schedule after a moment, both in milliseconds since the epoch; undefined when there is none. An interval counts from `afterMs`.
 *
 * As in Debian's cron, a schedule with fixed hours runs once where the clocks are changed: a time that is skipped is due at the change, and one that is
 * repeated only the first time.
 */
export function nextCronTime(schedule: CronSchedule, timeZone: string, afterMs: number): number | undefined {
  if (schedule.kind === 'interval') return Math.floor(afterMs / 1_000) * 1_000 + schedule.everyMs;
  const offsetAt = zoneOffsets(timeZone);
  let fromMs = Math.floor(afterMs / minuteMs) * minuteMs;
  let offsetMs = offsetAt(fromMs);
  while (fromMs < afterMs + searchMaxMs) {
    const wallMs = nextWallTime(schedule, fromMs + offsetMs);
    if (wallMs === undefined) return undefined;
    const ms = wallMs - offsetMs;
    const horizonMs = Math.min(ms, fromMs + changesApartMs);
    if (offsetAt(horizonMs) === offsetMs) {
      if (horizonMs === ms && !(schedule.hasFixedHours && isRepeated(ms, offsetAt))) return ms;
      fromMs = horizonMs === ms ? ms : Math.max(horizonMs, ms - changesApartMs);
      offsetMs = offsetAt(fromMs);
      continue;
    }
    const changeMs = firstChange(fromMs, horizonMs, offsetMs, offsetAt);
    offsetMs = offsetAt(changeMs);
    if (schedule.hasFixedHours && wallMs < changeMs + offsetMs) return changeMs;
    fromMs = changeMs - minuteMs;
  }
  return undefined;
}

/** The first wall time after `afterMs`, a whole minute, that the fields allow. */
function nextWallTime(schedule: CronFields, afterMs: number): number | undefined {
  const startOfNext = (ms: number, unitMs: number): number => (Math.floor(ms / unitMs) + 1) * unitMs;
  let ms = afterMs + minuteMs;
  while (ms < afterMs + searchMaxMs) {
    if (!isDay(schedule, Math.floor(ms / dayMs))) ms = startOfNext(ms, dayMs);
    else if (!schedule.hours.has(Math.floor(ms / hourMs) % 24)) ms = startOfNext(ms, hourMs);
    else if (!schedule.minutes.has((ms / minuteMs) % 60)) ms += minuteMs;
    else return ms;
  }
  return undefined;
}

/** The first minute in `(fromMs, toMs]` whose offset is not `offsetMs`; `toMs` is such a one. */
function firstChange(fromMs: number, toMs: number, offsetMs: number, offsetAt: OffsetAt): number {
  let [beforeMs, afterMs] = [fromMs, toMs];
  while (afterMs - beforeMs > minuteMs) {
    const middleMs = Math.floor((beforeMs + afterMs) / 2 / minuteMs) * minuteMs;
    if (offsetAt(middleMs) === offsetMs) beforeMs = middleMs;
    else afterMs = middleMs;
  }
  return afterMs;
}

/** Whether the clocks showed the same time once before, and were then set back. */
function isRepeated(ms: number, offsetAt: OffsetAt): boolean {
  const earlierOffsetMs = offsetAt(ms - dayMs);
  const setBackMs = earlierOffsetMs - offsetAt(ms);
  return setBackMs > 0 && offsetAt(ms - setBackMs) === earlierOffsetMs;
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

/** `epochDay` counts from 1970-01-01, a Thursday. */
function isDay({ days, eitherDay, months, weekdays }: CronFields, epochDay: number): boolean {
  const { day, month } = civilFromDays(epochDay);
  const byDay = days.has(day);
  const byWeekday = weekdays.has((epochDay + 4) % 7);
  return months.has(month) && (eitherDay ? byDay || byWeekday : byDay && byWeekday);
}

const clocks = new Map<string, Intl.DateTimeFormat>();

function zoneOffsets(timeZone: string): OffsetAt {
  const known = clocks.get(timeZone);
  const clock =
    known ??
    new Intl.DateTimeFormat('en-GB', {
      timeZone,
      hourCycle: 'h23',
      year: 'numeric',
      month: 'numeric',
      day: 'numeric',
      hour: 'numeric',
      minute: 'numeric',
    });
  clocks.set(timeZone, clock);
  return (ms) => {
    const parts = Object.fromEntries(clock.formatToParts(ms).map(({ type, value }) => [type, Number(value)]));
    const { day = 1, hour = 0, minute = 0, month = 1, year = 1970 } = parts;
    return daysFromCivil(year, month, day) * dayMs + hour * hourMs + minute * minuteMs - ms;
  };
}
