import type { AppliedState } from '../embedded/applied-state.ts';
import { revision } from '../revision.ts';
import type { TxnRequest } from '../store.ts';

/** More than any cluster writes. */
const revisionsPerMs = 100;
/** Used when the clock says that the cluster is younger than its revision allows. */
const fallbackRaise = 1_000_000_000;

/**
 * Applies an operator's transaction at a revision above any that the cluster can have reached before it lost data, so that no revision is used twice. The
 * revision follows from the age of the cluster. It therefore also exceeds those of earlier restores, of which the state knows nothing.
 */
export async function applyAtRaisedRevision(state: AppliedState, request: TxnRequest, wallMs: number): Promise<void> {
  const { space } = state.machine;
  const byAge = Math.floor(wallMs - space.createdMs) * revisionsPerMs;
  await state.writer.settle();
  state.writer.skipThrough(revision(byAge > space.revision ? byAge : space.revision + fallbackRaise));
  const { transaction } = space.apply(request, wallMs);
  if (transaction === undefined) throw new Error('the transaction after a raised revision must change something');
  state.history.append(transaction);
  state.writer.note(transaction);
}
