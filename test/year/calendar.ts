import { SeededRandom } from '@berth/world';
import type { YearEvent } from './scene.ts';

const eventsPerYear = 40;

/** The kinds of a year's events, drawn by their weights and without replacement, so that a few seeds cover all kinds. */
export function calendarOf(seed: number, events: Readonly<Record<string, YearEvent>>): readonly string[] {
  const all = Object.entries(events).flatMap(([kind, { weight }]) => Array<string>(weight).fill(kind));
  return new SeededRandom(seed, 'year')
    .shuffled(all)
    .filter((kind, index, drawn) => !events[kind]?.isOncePerYear || drawn.indexOf(kind) === index)
    .slice(0, eventsPerYear);
}
