import type { Moment } from './cluster.ts';

/** Formats a point in time for the URL; undefined for the present. */
export function printMoment(moment: Moment): string | undefined {
  return moment.kind === 'now' ? undefined : new Date(moment.atMs).toISOString();
}

/** Text that is not a valid time means the present. */
export function parseMoment(text: string | undefined): Moment {
  const atMs = Date.parse(text ?? '');
  return Number.isNaN(atMs) ? { kind: 'now' } : { kind: 'past', atMs };
}
