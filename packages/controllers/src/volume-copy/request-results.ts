import { moveFromAnnotation, moveToAnnotation, switchedByAnnotation } from '@berth/api';
import type { Now, Write } from '../controller.ts';
import { type Claim, type ClaimedVolume, requestRemoval, resultConditionWrites } from './claimed-volume.ts';

/** In the order of their precedence. */
export const moveRequests: readonly string[] = [moveToAnnotation, moveFromAnnotation];

interface Result {
  /** `Moved` is the only success. */
  readonly reason: 'Moved' | 'Failed' | 'Rejected' | 'Superseded';
  readonly message: string;
  /** The reason of a warning event. */
  readonly warning?: string | undefined;
}

/** Reports the result of the first of these requests that the claim has, and removes all of them. */
export function requestEndWrites(claim: Claim, keys: readonly string[], result: Result, now: Now): readonly Write[] {
  const { message, reason, warning } = result;
  const { annotations = {} } = claim.metadata;
  const key = keys.find((each) => annotations[each] !== undefined);
  if (key === undefined) return [];
  const own = reason === 'Moved' && { [switchedByAnnotation]: `${key}=${annotations[key]}` };
  const marked = { ...claim, metadata: { ...claim.metadata, annotations: { ...annotations, ...own } } };
  const event =
    warning === undefined ? undefined : ({ about: claim, type: 'Warning', reason: warning, message } as const);
  return [...resultConditionWrites(claim, reason, message, now), requestRemoval(marked, keys, event)];
}

/** These writes precede every other switch to another node, which the request for a move would take for its own. */
export function supersededMoveWrites(
  { claim, location }: Pick<ClaimedVolume, 'claim' | 'location'>,
  { subject, to }: { readonly subject: string; readonly to: string },
  now: Now,
): readonly Write[] {
  const message = `the move was superseded: ${subject} takes the volume to node ${to}`;
  const result = { reason: 'Superseded', message, warning: 'VolumeMoveFailed' } as const;
  return to === location.nodeName ? [] : requestEndWrites(claim, moveRequests, result, now);
}
