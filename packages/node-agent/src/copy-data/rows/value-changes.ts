// The ways in which a value can be overwritten. The serving release excuses only the way in which it does so itself.
import { valueLengthMax } from './catalog.ts';

const number = /^v-?\d+(?:\.\d+)?(?:e[+-]?\d+)?$/i;
const time = /^v\d{4}-\d\d-\d\d(?:$|[ T]\d)/;

/** Whether only a small part of a text or a file is left. */
export const hasShrunk = (earlierSize: number, laterSize: number): boolean => laterSize < earlierSize / 4;

const lengthOf = (field: string): number => (field.startsWith('h') ? valueLengthMax + 1 : field.length - 1);

/** `earlier` and `later` are fields of `DatabaseSource.rows`. */
export function changeOf(earlier: unknown, later: unknown): 'emptied' | 'raised' | 'lowered' | 'replaced' {
  const [from, to] = [String(earlier), String(later ?? 'v')];
  if (number.test(from) && number.test(to)) return Number(to.slice(1)) < Number(from.slice(1)) ? 'lowered' : 'raised';
  if (time.test(from) && time.test(to)) return to < from ? 'lowered' : 'raised';
  return hasShrunk(lengthOf(from), lengthOf(to)) ? 'emptied' : 'replaced';
}

/** A text of this length is data such as a token, and no state. */
const tokenLength = 16;

/**
 * Two changes in a column that have the same kind differ only in their row: a number or a time has moved in the same
 * direction, a text has become a token of the same length, or the same text has become the same other text.
 */
export function kindOf(earlier: unknown, later: unknown): string {
  const [change, length] = [changeOf(earlier, later), lengthOf(String(later))];
  if (change === 'raised' || change === 'lowered') return change;
  return length >= tokenLength ? `${change} ${length}` : `${earlier}\t${later}`;
}

/** How far a number has moved. It is 0 for other values. */
export function distanceOf(earlier: unknown, later: unknown): number {
  return Math.abs(Number(String(later).slice(1)) - Number(String(earlier).slice(1))) || 0;
}
