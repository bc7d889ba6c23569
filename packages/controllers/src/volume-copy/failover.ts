import { failoverFromAnnotation, formatTime, resources, type VolumeStandby } from '@berth/api';
import type { Now, View, Write } from '../controller.ts';
import { isDeleting } from '../ownership.ts';
import { type ClaimedVolume, copiesWrite, isReady, relocated, usersOf } from './claimed-volume.ts';
import { podDeletion } from './pod-stopping.ts';

const { nodes } = resources;

/** The agent of a Node that was deleted by mistake registers again within this time. */
const nodeReturnMs = 10_000;

/** For how long this leader has seen no session of the node. */
function silenceMs(nodeName: string, view: View, now: Now): number {
  const session = view.nodeSession(nodeName);
  if (session?.connected === true) return 0;
  return (
    now.monotonicMs - Math.max(now.observingSinceMonotonicMs, session?.sinceMonotonicMs ?? Number.NEGATIVE_INFINITY)
  );
}

/**
 * Whether the volume's node is given up. A node with a confirmed fence has stopped its pods after `fence.seconds`
 * without a session. Even a command waits for twice that time, which leaves room for delays on both sides.
 */
export function isGivenUp(
  { claim, location: { nodeName } }: ClaimedVolume,
  { fence }: VolumeStandby,
  view: View,
  now: Now,
): boolean {
  const silentMs = silenceMs(nodeName, view, now);
  if (silentMs === 0 || isReady(nodeName, view)) return false;
  if (fence?.isConfirmed === true) return silentMs >= 2_000 * fence.seconds;
  if (view.of(nodes).get(nodeName) === undefined) return silentMs >= nodeReturnMs;
  return claim.metadata.annotations?.[failoverFromAnnotation] === nodeName;
}

/** Locks the volume, and withdraws every task that would read its source directory. */
export function failoverStart({ copies, volume }: ClaimedVolume, { attempt: _, ...standby }: VolumeStandby): Write {
  const obsolete = [...(copies.obsolete ?? []), ...(copies.move === undefined ? [] : [copies.move.target])];
  return copiesWrite(volume, { move: undefined, standby: { ...standby, isFailingOver: true }, obsolete });
}

/** Removes the pods of the old node, then switches to the standby copy. The old directory is kept: it has newer data. */
export function failoverWrites(own: ClaimedVolume, standby: VolumeStandby, view: View): readonly Write[] {
  const { claim, copies, location, volume } = own;
  const { complete, isFailingOver: _, ...unlocked } = standby;
  const node = view.of(nodes).get(standby.nodeName);
  if (node === undefined || complete === undefined)
    return [copiesWrite(volume, { standby: { ...unlocked, ...(complete && { complete }) } })];
  const users = usersOf([own], view).filter(({ spec }) => spec.nodeName === location.nodeName);
  const stop = (pod: (typeof users)[number]) =>
    podDeletion(pod, 'VolumeFailover', `The pod's volume fails over to node ${standby.nodeName}`);
  // A node that has just returned can confirm that its pods have stopped.
  if (users.length > 0 && view.nodeSession(location.nodeName)?.connected === true)
    return users.filter((pod) => !isDeleting(pod)).map(stop);
  if (users.length > 0) return users.map((pod) => ({ ...stop(pod), gracePeriodSeconds: 0 }));
  const message = `failed over from node ${location.nodeName} to the standby copy on node ${standby.nodeName}; changes after ${formatTime(complete.asOfMs)} may be lost, and remain in the directory ${location.directory} of the old node`;
  const obsolete = [...(copies.obsolete ?? []), { nodeName: standby.nodeName, directory: standby.spare }];
  const event = { about: claim, type: 'Warning', reason: 'VolumeFailedOver', message } as const;
  return [copiesWrite(relocated(volume, node, complete.directory), { standby: undefined, obsolete }, event)];
}
