import { SeededRandom } from '@berth/world';
import type { YearEvent } from './scene.ts';

const eventsPerYear = 40;
/** This many consecutive seeds have every kind of event. */
const seedsPerCycle = 3;

/** The kinds of a year's events: the seed's share of all kinds, and others that are drawn by their weights. */
export function calendarOf(seed: number, events: Readonly<Record<string, YearEvent>>): readonly string[] {
  const random = new SeededRandom(seed, 'year');
  const certain = Object.keys(events).filter((_, index) => index % seedsPerCycle === seed % seedsPerCycle);
  const others = Object.entries(events).flatMap(([kind, { weight }]) =>
    Array<string>(certain.includes(kind) ? weight - 1 : weight).fill(kind),
  );
  const drawn = [...certain, ...random.shuffled(others)].filter(
    (kind, index, all) => !events[kind]?.isOncePerYear || all.indexOf(kind) === index,
  );
  return random.shuffled(drawn.slice(0, eventsPerYear));
}
