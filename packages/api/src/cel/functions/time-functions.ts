import { formatTime, parseTime } from '../../text/time.ts';
import { intType } from '../check/cel-type.ts';
import { type CelValue, Failure, type Timestamp } from '../value/cel-value.ts';
import { duration, method, type Overload, text, timestamp } from './declaration.ts';

const dayMs = 86_400_000;

/** The zone's offset from UTC in milliseconds at the given time; undefined for an unknown zone. */
function zoneOffsetMs(zone: string, ms: number): number | undefined {
  const fixed = /^([+-]?)([0-9]{2}):([0-9]{2})$/.exec(zone);
  if (fixed !== null) return (Number(fixed[2]) * 60 + Number(fixed[3])) * 60_000 * (fixed[1] === '-' ? -1 : 1);
  try {
    const clock = new Intl.DateTimeFormat('sv-SE', { timeZone: zone, dateStyle: 'short', timeStyle: 'medium' });
    const local = parseTime(`${clock.format(ms).replace(' ', 'T')}Z`);
    return local === undefined ? undefined : local - Math.floor(ms / 1000) * 1000;
  } catch {
    return undefined;
  }
}

/** Each reads the digits of `2006-01-02T15:04:05Z`, or counts days. */
const parts: Readonly<Record<string, (clock: string, ms: number) => number>> = {
  getFullYear: (clock) => Number(clock.slice(0, 4)),
  getMonth: (clock) => Number(clock.slice(5, 7)) - 1,
  getDate: (clock) => Number(clock.slice(8, 10)),
  getDayOfMonth: (clock) => Number(clock.slice(8, 10)) - 1,
  getDayOfWeek: (_, ms) => (((Math.floor(ms / dayMs) + 4) % 7) + 7) % 7,
  getDayOfYear: (clock, ms) => Math.floor((ms - (parseTime(`${clock.slice(0, 4)}-01-01T00:00:00Z`) ?? 0)) / dayMs),
  getHours: (clock) => Number(clock.slice(11, 13)),
  getMinutes: (clock) => Number(clock.slice(14, 16)),
  getSeconds: (clock) => Number(clock.slice(17, 19)),
  getMilliseconds: (_, ms) => ((ms % 1000) + 1000) % 1000,
};

function partOf(moment: Timestamp, zone: string, read: (clock: string, ms: number) => number): CelValue {
  const ms = Number((moment.nanos - (((moment.nanos % 1_000_000n) + 1_000_000n) % 1_000_000n)) / 1_000_000n);
  const offset = zone === 'UTC' ? 0 : zoneOffsetMs(zone, ms);
  if (offset === undefined) return new Failure(`unknown time zone ${zone}`);
  return BigInt(read(formatTime(ms + offset), ms + offset));
}

const lengths: Readonly<Record<string, bigint>> = {
  getHours: 3_600_000_000_000n,
  getMinutes: 60_000_000_000n,
  getSeconds: 1_000_000_000n,
  getMilliseconds: 1_000_000n,
};

export const timeFunctions: readonly Overload[] = [
  ...Object.entries(parts).flatMap(([name, read]) => [
    method(name, [timestamp], intType, (moment) => partOf(moment, 'UTC', read)),
    method(name, [timestamp, text], intType, (moment, zone) => partOf(moment, zone, read)),
  ]),
  ...Object.entries(lengths).map(([name, unit]) => method(name, [duration], intType, ({ nanos }) => nanos / unit)),
];
