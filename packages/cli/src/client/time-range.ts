import { parseDurationMs, parseTime } from '@berth/api/basics';
import { localTime } from './point-in-time.ts';

/** Each is a duration before now, or a time in RFC 3339. */
export interface TimeFlags {
  readonly since?: string | undefined;
  readonly until?: string | undefined;
}

/** In milliseconds since 1970. Throws unless `--since` is before `--until`. */
export function rangeOf(flags: TimeFlags, nowMs: number): { readonly sinceMs?: number; readonly untilMs?: number } {
  const [sinceMs, untilMs] = [flags.since, flags.until].map((text) =>
    text === undefined ? undefined : (parseTime(text) ?? Math.max(0, nowMs - (parseDurationMs(text) ?? 0))),
  );
  // Two times of day can fall on other days than the user means, so the message shows their dates.
  if (sinceMs !== undefined && untilMs !== undefined && sinceMs >= untilMs)
    throw new Error(
      `--since "${localTime(sinceMs)}" is not before --until "${localTime(untilMs)}". A time without a date means its latest occurrence; add the dates, or omit --until to read until now`,
    );
  return { ...(sinceMs !== undefined && { sinceMs }), ...(untilMs !== undefined && { untilMs }) };
}
