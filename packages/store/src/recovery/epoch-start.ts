import type { World } from '@berth/world';
import type { AppliedState } from '../embedded/applied-state.ts';
import { boundedRange } from '../key-range.ts';
import { revision } from '../revision.ts';
import type { KeyRange, KeyValue, Operation } from '../store.ts';
import { epochKey, epochOf, epochRanges, lineageOf } from './stored-epoch.ts';

/** More than any cluster writes. */
const revisionsPerMs = 100;
/** Used when the clock says that the cluster is younger than its revision allows. */
const fallbackRaise = 1_000_000_000;

/** Returns changes to the state, which are made in the first transaction of its epoch. */
export type Amendment = (valuesIn: (range: KeyRange) => readonly KeyValue[]) => readonly Operation[];

interface EpochStart {
  readonly amend: Amendment | undefined;
  readonly changes: readonly Operation[];
  readonly cause: string;
  /** The start of an epoch that the new one must replace, whatever the clock says. */
  readonly afterRevision?: number | undefined;
}

/**
 * Starts an epoch with an operator's changes, at a revision above any that the cluster can have reached before it lost
 * data. The revision follows from the age of the cluster. It therefore also exceeds those of earlier restores, of which
 * the state knows nothing.
 */
export async function startEpoch(
  state: AppliedState,
  { clock, random }: World,
  { afterRevision = 0, amend, cause, changes }: EpochStart,
): Promise<void> {
  const { space } = state.machine;
  const wallMs = clock.wallMs();
  const valuesIn = (range: KeyRange) => space.present.slice(boundedRange(range), Number.POSITIVE_INFINITY);
  const parent = epochOf(epochRanges.flatMap(valuesIn));
  const value = Buffer.from(JSON.stringify({ id: random.uuid(), ancestors: lineageOf(parent) }));
  const byAge = Math.floor(wallMs - space.createdMs) * revisionsPerMs;
  const used = Math.max(space.revision, afterRevision);
  await state.writer.settle();
  state.writer.skipThrough(revision(byAge > used ? byAge : used + fallbackRaise));
  const success: Operation[] = [...changes, ...(amend?.(valuesIn) ?? []), { kind: 'put', key: epochKey, value }];
  const { transaction } = space.apply({ compare: [], success, cause }, wallMs);
  if (transaction === undefined) throw new Error('the first transaction of an epoch must change something');
  state.history.append(transaction);
  state.writer.note(transaction);
}
