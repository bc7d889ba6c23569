import { type VolumeCheck, withChecks } from '@berth/api/volume-copy';
import type { Now, View, Write } from '../controller.ts';
import { remainingDelayMs } from '../stored-time.ts';
import { isConnected, newAttempt, servesVolumes } from './claimed-volume.ts';
import { isFailoverRequested } from './failover-consent.ts';
import { type StandbyGroup, type StandbyMember, standbyWrites } from './standby-group.ts';

/** No decision is based on a result that is older than this. */
const validMs = 10_000;
/** The interval for an intact volume on a node that has some other problem. */
const intactIntervalMs = 30_000;
/** A check without a result fails after this time. An agent waits 30 s for a file system. */
const timeoutMs = 75_000;

/** The checks that have a recent result. */
export function recentChecks(
  { members }: StandbyGroup,
  now: Now,
  field: 'check' | 'targetCheck' = 'check',
): readonly VolumeCheck[] {
  return members.flatMap(({ standby: { [field]: check } }) =>
    check?.endedMs !== undefined && !isExpired(check, now) ? [check] : [],
  );
}

function isExpired({ endedMs }: VolumeCheck, now: Now): boolean {
  return endedMs !== undefined && remainingDelayMs(endedMs, validMs, now) <= 0;
}

/** Has a connected agent check the volumes for as long as its node reports a problem or a user asks for a failover. */
export function checkWrites(group: StandbyGroup, view: View, now: Now): readonly Write[] {
  const isRequested = isFailoverRequested(group);
  const isNeeded = isConnected(group.nodeName, view) && (isRequested || !servesVolumes(group.nodeName, view));
  return standbyWrites(group.members, (member) => {
    const { complete } = member.standby;
    return withChecks(member.standby, {
      check: isNeeded && complete ? nextCheck(member, { isRequested }, now) : undefined,
    });
  });
}

function nextCheck(
  { standby: { check }, volume }: StandbyMember,
  { isRequested }: { readonly isRequested: boolean },
  now: Now,
): VolumeCheck {
  const next = newAttempt(volume, 'check', now);
  if (check === undefined) return next;
  const { endedMs, fault, startedMs, faultSinceMs = startedMs } = check;
  if (endedMs === undefined) {
    const expired = { ...check, endedMs: next.startedMs, error: 'it did not respond' };
    return remainingDelayMs(startedMs, timeoutMs, now) > 0 ? check : expired;
  }
  if (remainingDelayMs(endedMs, isRequested || fault !== undefined ? validMs : intactIntervalMs, now) > 0) return check;
  return { ...next, ...(fault !== undefined && { faultSinceMs }) };
}

/** Has the standby's node check its copies for as long as a failover is due. */
export function targetCheckWrites(
  group: StandbyGroup,
  { isDue }: { readonly isDue: boolean },
  now: Now,
): readonly Write[] {
  return standbyWrites(group.members, ({ standby, volume }) => {
    const { targetCheck: last } = standby;
    const next = last && !isExpired(last, now) ? last : newAttempt(volume, 'target', now);
    return withChecks(standby, { targetCheck: isDue ? next : undefined });
  });
}
