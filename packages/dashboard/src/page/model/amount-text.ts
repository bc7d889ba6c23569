import { formatAge } from '@berth/api';
import { parseTime } from '@berth/api/basics';

/** Formats millicores as cores: `0.5`, `12`. */
export function coreText(millis: number): string {
  return (millis / 1000).toLocaleString('en', { maximumFractionDigits: millis < 10_000 ? 2 : 0 });
}

const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'] as const;

/** Bytes with two or three digits: `7.8 GiB`. */
export function byteText(bytes: number): string {
  const power = bytes < 1 ? 0 : Math.min(units.length - 1, Math.floor(Math.log2(bytes) / 10));
  const amount = bytes / 1024 ** power;
  return `${amount.toLocaleString('en', { maximumFractionDigits: amount < 10 ? 1 : 0 })} ${units[power]}`;
}

/** `3m20s`. The page's clock advances in steps and may be behind the server's, so a future time counts as now. */
export function ageText(time: string | undefined, nowMs: number): string {
  return formatAge(time, Math.max(nowMs, parseTime(time ?? '') ?? 0));
}
