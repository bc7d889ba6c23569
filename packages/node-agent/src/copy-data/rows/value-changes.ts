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
