// Finds the times in which a site has given more errors than usual.
import type { RequestFigures, RequestHistory } from '@berth/api/requests';

export interface ErrorPeak {
  readonly sinceMs: number;
  readonly untilMs: number;
  /** Without those that got 4xx, so that a scanner hides no outage. */
  readonly requests: number;
  readonly errors: number;
}

type Steps = Pick<RequestHistory, 'startMs' | 'stepMs' | 'steps'>;

/** Fewer errors in a row of steps are no peak. */
const errorsMin = 3;
/** A step is part of a peak from this multiple of the site's median share of errors, but always from `shareMax`. */
const usualFactor = 3;
const shareMax = 0.05;

const countedOf = ({ clientErrors, requests }: RequestFigures): number => requests - clientErrors;

/** The share of errors from which a step of this site is part of a peak. */
export function peakShare({ steps }: Steps): number {
  const shares = steps.flatMap((step) => (countedOf(step) > 0 ? step.errors / countedOf(step) : []));
  return Math.min(shareMax, usualFactor * (shares.toSorted((a, b) => a - b)[Math.floor(shares.length / 2)] ?? 0));
}

/** Oldest first. */
export function errorPeaks(history: Steps, share: number): readonly ErrorPeak[] {
  return rowsOfErrors(history, share).filter(({ errors }) => errors >= errorsMin);
}

/** The peaks that shorter steps show within a peak, or that peak if its errors are spread evenly. */
export function narrowedPeak(peak: ErrorPeak, finer: Steps, share: number): readonly ErrorPeak[] {
  const found = errorPeaks(finer, share);
  return found.length > 0 ? found : [peak];
}

function rowsOfErrors({ startMs, stepMs, steps }: Steps, share: number): readonly ErrorPeak[] {
  const rows: ErrorPeak[] = [];
  for (const [at, step] of steps.entries()) {
    const [sinceMs, requests, { errors }] = [startMs + at * stepMs, countedOf(step), step];
    if (errors === 0 || errors < share * requests) continue;
    const last = rows.at(-1)?.untilMs === sinceMs ? rows.pop() : undefined;
    rows.push({
      sinceMs: last?.sinceMs ?? sinceMs,
      untilMs: sinceMs + stepMs,
      requests: requests + (last?.requests ?? 0),
      errors: errors + (last?.errors ?? 0),
    });
  }
  return rows;
}

export function peakText({ errors, requests }: ErrorPeak): string {
  return `${errors.toLocaleString('en')} of ${requests.toLocaleString('en')} requests failed with a status from 500`;
}
