import { formatTime, parseTime } from '../../text/time.ts';
import { Duration, Timestamp } from './cel-value.ts';

const second = 1_000_000_000n;
const unitNanos: Readonly<Record<string, bigint>> = {
  ns: 1n,
  us: 1000n,
  µs: 1000n,
  μs: 1000n,
  ms: 1_000_000n,
  s: second,
  m: 60n * second,
  h: 3600n * second,
};
const durationShape = /^([+-]?)((?:(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:ns|us|µs|μs|ms|s|m|h))+|0)$/;
const durationMax = 2n ** 63n - 1n;
/** From year 1 to year 9999. */
const timestampMin = -62_135_596_800n * second;
const timestampMax = 253_402_300_800n * second;

/** Parses `1h30m` or `1.5s`; undefined if it is invalid. */
export function parseDuration(text: string): Duration | undefined {
  const parts = text.length > 64 ? null : durationShape.exec(text);
  if (parts === null) return undefined;
  let nanos = 0n;
  for (const [, whole = '', fraction = '', unit = ''] of text.matchAll(
    /([0-9]*)(?:\.([0-9]*))?(ns|us|µs|μs|ms|s|m|h)/g,
  )) {
    const scale = unitNanos[unit] ?? 0n;
    nanos += BigInt(whole === '' ? '0' : whole) * scale;
    if (fraction !== '') nanos += (BigInt(fraction) * scale) / 10n ** BigInt(fraction.length);
  }
  return nanos > durationMax ? undefined : new Duration(parts[1] === '-' ? -nanos : nanos);
}

const unitWords: readonly (readonly [RegExp, bigint])[] = [
  [/^(?:ns$|nano)/i, 1n],
  [/^(?:[uµ]s$|micro)/i, 1000n],
  [/^(?:ms$|milli)/i, 1_000_000n],
  [/^(?:s$|sec)/i, second],
  [/^(?:m$|min)/i, 60n * second],
  [/^(?:h$|hrs?$|hour)/i, 3600n * second],
  [/^(?:d$|day)/i, 86_400n * second],
  [/^(?:w$|wks?$|week)/i, 604_800n * second],
];

/**
 * The schema format `duration`, which also accepts `3 days` and `P1D`: every integer before a unit counts, and the rest
 * is ignored.
 */
export function parseWordedDuration(text: string): Duration | undefined {
  const exact = parseDuration(text);
  if (exact !== undefined) return exact;
  let nanos: bigint | undefined;
  for (const [, count = '', word = ''] of text.matchAll(/(?<!\d)(\d+)\s*([a-zµ]+)/gi)) {
    const scale = unitWords.find(([words]) => words.test(word))?.[1];
    if (scale !== undefined) nanos = (nanos ?? 0n) + BigInt(Math.min(Number(count), Number(durationMax))) * scale;
  }
  return nanos === undefined ? undefined : new Duration(nanos > durationMax ? durationMax : nanos);
}

/** Parses RFC 3339; undefined if it is invalid. */
export function parseTimestamp(text: string): Timestamp | undefined {
  const parts = /^([^.,]*)(?:[.,]([0-9]{1,9})[0-9]*)?([Zz]|[+-][0-9:]{5})$/.exec(text);
  const ms = parts === null ? undefined : parseTime(`${parts[1]}${parts[3]}`);
  return ms === undefined
    ? undefined
    : timestampAt(BigInt(ms) * 1_000_000n + BigInt((parts?.[2] ?? '').padEnd(9, '0')));
}

/** Undefined outside the years 1 to 9999. */
export function timestampAt(nanos: bigint): Timestamp | undefined {
  return nanos >= timestampMin && nanos < timestampMax ? new Timestamp(nanos) : undefined;
}

/** `5400s`, `1.5s`. */
export function durationText({ nanos }: Duration): string {
  const magnitude = nanos < 0n ? -nanos : nanos;
  return `${nanos < 0n ? '-' : ''}${magnitude / second}${fractionText(magnitude % second)}s`;
}

export function timestampText({ nanos }: Timestamp): string {
  const rest = ((nanos % second) + second) % second;
  const whole = formatTime(Number((nanos - rest) / 1_000_000n));
  return `${whole.slice(0, -1)}${fractionText(rest)}Z`;
}

function fractionText(nanos: bigint): string {
  return nanos === 0n ? '' : `.${String(nanos).padStart(9, '0').replace(/0+$/, '')}`;
}
