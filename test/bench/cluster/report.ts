import { aligned } from '../../system/support/measured-times.ts';
import type { Row } from './series.ts';

/** A guarantee applies to every sample, so the slowest one counts. */
export function isMet({ guarantee, times }: Row): boolean {
  return Math.max(...times) <= guarantee.gateMs;
}

export function reportTable(rows: readonly Row[]): string {
  const cells = rows.map((row) => {
    const { guarantee, times } = row;
    const figures = [Math.min(...times), median(times), Math.max(...times), guarantee.gateMs].map(inSeconds);
    return [guarantee.what, String(times.length), ...figures, isMet(row) ? 'met' : 'MISSED'];
  });
  return aligned([['', 'times', 'min', 'median', 'max', 'gate', ''], ...cells]);
}

export function median(times: readonly number[]): number {
  const sorted = times.toSorted((a, b) => a - b);
  const middle = Math.floor(sorted.length / 2);
  const upper = sorted[middle] ?? Number.NaN;
  return sorted.length % 2 === 1 ? upper : ((sorted[middle - 1] ?? upper) + upper) / 2;
}

function inSeconds(milliseconds: number): string {
  return `${(milliseconds / 1000).toFixed(2)} s`;
}
