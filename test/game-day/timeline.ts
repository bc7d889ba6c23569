import { SeededRandom } from '@berth/world';
import type { EventKind } from './record.ts';

/** In the default order. */
export const eventKinds: readonly EventKind[] = [
  'peak',
  'good-canary',
  'bad-canary',
  'backup',
  'power-failure',
  'partition',
  'upgrade',
];

/** Events that overlap. Each starts `delayMs` after the stage, and the next stage starts when all have ended. */
export type Stage = readonly { readonly kind: EventKind; readonly delayMs: number }[];

/** Two events of one group never overlap. */
const exclusiveGroups: readonly (readonly EventKind[])[] = [
  // A Deployment has one rollout at a time.
  ['good-canary', 'bad-canary'],
  // Each stops a server, and two of three servers are needed.
  ['power-failure', 'partition', 'upgrade'],
  // Each stops a member of the database, and two of three members are needed.
  ['power-failure', 'partition', 'backup'],
];

/** It is shorter than any event, so that the events of a stage do overlap. */
const delayMsMax = 15_000;

/** Without a seed, the events run one after another. A seed shuffles them, and lets them overlap in pairs. */
export function timelineOf(seed: number | undefined, only: readonly EventKind[] = eventKinds): readonly Stage[] {
  const kinds = eventKinds.filter((kind) => only.includes(kind));
  if (seed === undefined) return kinds.map((kind) => [{ kind, delayMs: 0 }]);
  const random = new SeededRandom(seed, 'game day');
  const stages: Stage[number][][] = [];
  for (const kind of random.shuffled(kinds)) {
    const open = stages.find((stage) => stage.length === 1 && stage.every((other) => canOverlap(kind, other.kind)));
    if (open === undefined) stages.push([{ kind, delayMs: 0 }]);
    else open.push({ kind, delayMs: random.between(0, delayMsMax) });
  }
  return stages;
}

function canOverlap(first: EventKind, second: EventKind): boolean {
  return !exclusiveGroups.some((group) => group.includes(first) && group.includes(second));
}
