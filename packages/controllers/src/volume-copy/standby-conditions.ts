import { formatTime, olderThanRestoreReason, type PersistentVolumeClaimCondition } from '@berth/api';
import type { View } from '../controller.ts';
import { type ClaimedVolume, isReady } from './claimed-volume.ts';
import { failoverObstacle } from './copy-placement.ts';
import {
  automaticSeconds,
  claimNameOf,
  missingCopy,
  predatesRestore,
  type StandbyGroup,
  separateCopies,
  shareGeneration,
} from './standby-group.ts';
import { standbyNode } from './standby-placement.ts';
import { refreshedMembers, refreshObstacle } from './standby-refresh.ts';

export type ConditionState = Omit<PersistentVolumeClaimCondition, 'type'>;

export function unavailable(message: string): ConditionState {
  return { status: 'False', reason: 'Unavailable', message };
}

/** The condition `berth.dev/Standby`, which describes the copy that a failover would use. */
export function standbyState(own: ClaimedVolume, group: StandbyGroup, view: View): ConditionState | undefined {
  const choice = standbyNode(group, view);
  const member = group.members.find(({ claim }) => claim === own.claim);
  if (member === undefined) return 'obstacle' in choice ? unavailable(choice.obstacle) : undefined;
  const { complete, inventory, lastError, nodeName, replacement } = member.standby;
  if (inventory) return unavailable(`node ${nodeName} has not listed its copies since the recovery of the cluster`);
  const problem = refreshObstacle([member, ...refreshedMembers(group)], view) ?? lastError;
  const isMisplaced = 'obstacle' in choice && isReady(group.nodeName, view);
  const isOutdated = predatesRestore(group);
  const obstacle =
    isReady(nodeName, view) && nodeName !== group.nodeName
      ? failoverObstacle(nodeName, group.volumes, view)
      : undefined;
  const seconds = (missingCopy(group) ?? obstacle) === undefined && !isOutdated ? automaticSeconds(group) : undefined;
  const notes = [
    isOutdated ? '; it is older than the last restore, so there is no automatic failover until it is refreshed' : '',
    seconds === undefined ? '' : `; failover is automatic after ${seconds}s`,
    obstacle === undefined ? '' : `; no failover is possible now: ${obstacle}`,
    replacement === undefined ? '' : `; a copy on node ${replacement.nodeName} will replace it`,
    problem === undefined ? '' : `; it cannot be refreshed: ${problem}`,
    isMisplaced ? '; no node in the right zone can take it' : '',
  ].join('');
  if (complete === undefined) {
    const message = `the first copy on node ${nodeName} is not complete${notes}`;
    return { status: 'False', reason: isMisplaced ? 'Unavailable' : 'Copying', message };
  }
  if (complete.isLost) return unavailable(`node ${nodeName} has lost the copy, which will be made again${notes}`);
  const copied = group.members.filter(({ standby }) => standby.complete !== undefined);
  const groupFlaw = copied.length === 1 || shareGeneration(copied) ? undefined : separateCopies;
  const flaw = complete.isConsistent ? groupFlaw : (complete.inconsistency ?? 'files changed while it was made');
  const lastProbeTime = formatTime(complete.asOfMs);
  const message = `the copy on node ${nodeName} is from ${lastProbeTime}${flaw === undefined ? '' : `, and ${flaw}`}${notes}`;
  if (isOutdated) return { status: 'True', reason: olderThanRestoreReason, message, lastProbeTime };
  const reason = flaw === undefined ? 'Consistent' : 'FilesChanged';
  return { status: 'True', reason: isMisplaced ? 'Unavailable' : reason, message, lastProbeTime };
}

/** The condition `berth.dev/FailoverBlocked`. A missing copy and a node that is not ready have their own reports. */
export function blockedState(group: StandbyGroup, view: View): ConditionState | undefined {
  const target = group.members[0]?.standby.nodeName ?? '';
  if (missingCopy(group) !== undefined || !isReady(target, view)) return undefined;
  const message = failoverObstacle(target, group.volumes, view);
  return message === undefined ? undefined : { status: 'True', reason: 'Placement', message };
}

/** The condition `berth.dev/StandbyGroup`. */
export function groupState(group: StandbyGroup): ConditionState | undefined {
  const { members, requesters, volumes } = group;
  if (volumes.length === 1) return undefined;
  const claims = `the claims ${volumes.map(claimNameOf).join(', ')}`;
  const missing = missingCopy(group);
  if (missing !== undefined) {
    const isFirst = requesters.length === volumes.length && members.every(({ standby }) => !standby.complete);
    const message = `${claims} are used together and cannot fail over: ${missing}`;
    return { status: 'False', reason: isFirst ? 'Copying' : 'Incomplete', message };
  }
  const manual = requesters.filter(({ request }) => request.failoverSeconds === undefined);
  if (manual[0] === undefined || manual.length === volumes.length)
    return { status: 'True', reason: 'Complete', message: `${claims} fail over together` };
  const message = `${claims} fail over together, and only by command: claim ${claimNameOf(manual[0])} lacks the annotation berth.dev/failover-after`;
  return { status: 'False', reason: 'Incomplete', message };
}
