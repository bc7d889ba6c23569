import { formatTime, resources, volumeAccess } from '@berth/api';
import { standbyLocations, withFailover, withoutFailover } from '@berth/api/volume-copy';
import type { Now, View, Write } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import {
  type ClaimedVolume,
  copiesWrite,
  isConnected,
  isReady,
  relocated,
  uniqueSuffix,
  usersOf,
} from './claimed-volume.ts';
import { stoppedJobs } from './completed-jobs.ts';
import { failoverObstacle } from './copy-placement.ts';
import { isFailoverForced, isFailoverRequested, isNodeGivenUp, mayGiveUpWrites } from './failover-consent.ts';
import { podDeletion } from './pod-stopping.ts';
import { supersededMoveWrites } from './request-results.ts';
import {
  automaticSeconds,
  claimNameOf,
  fencedAfterSeconds,
  missingCopy,
  predatesRestore,
  type StandbyGroup,
} from './standby-group.ts';
import { checkWrites, recentChecks, targetCheckWrites } from './volume-checks.ts';

const { nodes, pods } = resources;

/** The agent of a deleted Node gets this long to learn of its revocation and stop its pods. */
const revocationMs = 10_000;

/** The messages are for a user who has asked for the failover. */
export type FailoverDecision =
  { readonly kind: 'start' } | { readonly kind: 'wait' | 'reject'; readonly message: string };

const start: FailoverDecision = { kind: 'start' };
const wait = (message: string): FailoverDecision => ({ kind: 'wait', message });
const reject = (message: string): FailoverDecision => ({ kind: 'reject', message });

/** For how long this leader has seen no session of the node. */
function silenceMs(nodeName: string, view: View, now: Now): number {
  const session = view.nodeSession(nodeName);
  if (session?.connected === true) return 0;
  return (
    now.monotonicMs - Math.max(now.observingSinceMonotonicMs, session?.sinceMonotonicMs ?? Number.NEGATIVE_INFINITY)
  );
}

/** Whether the node is silent for long enough that its confirmed fences have stopped their pods. */
function isSilent({ nodeName, volumes }: StandbyGroup, view: View, now: Now): boolean {
  const leastMs = view.of(nodes).get(nodeName) === undefined ? revocationMs : 1;
  return (
    !isReady(nodeName, view) && silenceMs(nodeName, view, now) >= Math.max(leastMs, 1_000 * fencedAfterSeconds(volumes))
  );
}

export function isFailingOver({ copies }: ClaimedVolume): boolean {
  return copies.standby?.activity === 'failingOver';
}

/** A failover that is due begins when the standby's node has confirmed its copies. */
export function failoverDecision(group: StandbyGroup, view: View, now: Now): FailoverDecision {
  const decision = storedDecision(group, view, now);
  const target = targetOf(group);
  if (decision.kind !== 'start' || view.hasModelledNodes) return decision;
  const checks = recentChecks(group, now, 'targetCheck');
  const [fault] = checks.flatMap((check) => check.fault ?? check.error ?? []);
  if (fault !== undefined) return reject(`node ${target} cannot use the standby copy: ${fault}`);
  return checks.length === group.members.length ? start : wait(`waiting for node ${target} to check the standby copy`);
}

/** Begins a failover that is due and confirmed. Until then, it keeps the checks on which that decision rests. */
export function failoverStep(group: StandbyGroup, view: View, now: Now): readonly Write[] {
  if (failoverDecision(group, view, now).kind === 'start') return failoverStart(group, view, now);
  const writes = targetCheckWrites(group, { isDue: storedDecision(group, view, now).kind === 'start' }, now);
  return writes.length > 0 ? writes : checkWrites(group, view, now);
}

function targetOf({ members }: StandbyGroup): string {
  return members[0]?.standby.nodeName ?? '';
}

function storedDecision(group: StandbyGroup, view: View, now: Now): FailoverDecision {
  const { nodeName, volumes } = group;
  if (!mayGiveUpWrites(group, view)) return reject('no failover was requested');
  const outdated = volumes.map(({ volume }) => volumeAccess(volume)).find(({ state }) => state === 'outdated');
  if (outdated !== undefined) return reject(`the volume ${outdated.reason}`);
  const target = targetOf(group);
  if (isReady(target, view) && group.members.some(({ standby }) => standby.inventory))
    return wait(`waiting for node ${target} to list its copies`);
  const missing = missingCopy(group);
  if (missing !== undefined) {
    const together = `, and the claims ${volumes.map(claimNameOf).join(', ')} can only fail over together. To continue without a claim, delete it, which gives up its data`;
    return reject(volumes.length > 1 ? missing + together : missing);
  }
  if (predatesRestore(group) && !isFailoverRequested(group)) return reject('the standby copy is older than a restore');
  if (!isReady(target, view)) return reject(`node ${target}, which has the standby copy, is not ready`);
  const obstacle = isFailoverForced(group) ? undefined : failoverObstacle(target, volumes, view);
  if (obstacle !== undefined)
    return reject(
      `the pods could not start on the standby copy: ${obstacle}. Remove the obstacle, or override it with "berth volume failover --force"`,
    );
  if (volumes.some(({ copies }) => copies.move?.phase === 'Committing')) return wait('waiting for a move to finish');
  if (isConnected(nodeName, view)) return connectedDecision(group, view, now);
  if (isReady(nodeName, view)) return reject(movable(nodeName));
  if (isSilent(group, view, now)) return start;
  const seconds = fencedAfterSeconds(volumes) || revocationMs / 1_000;
  return wait(`waiting until node ${nodeName} has had no contact to the leader for ${seconds}s`);
}

function movable(nodeName: string): string {
  return `node ${nodeName} is ready: move the volume instead, which loses no data`;
}

/** A connected node is given up only if its agent has just found that a volume cannot be used. */
function connectedDecision(group: StandbyGroup, view: View, now: Now): FailoverDecision {
  const { nodeName, volumes } = group;
  const restoring = volumes.find(({ volume }) => volumeAccess(volume).restore !== undefined);
  if (restoring !== undefined)
    return reject(`claim ${claimNameOf(restoring)} is being restored from a backup: try again when that has ended`);
  const checks = recentChecks(group, now);
  const afterSeconds = isFailoverRequested(group) ? 0 : (automaticSeconds(group) ?? Number.POSITIVE_INFINITY);
  const isLost = checks.some(
    ({ fault, startedMs, faultSinceMs = startedMs }) =>
      fault !== undefined && startedMs - faultSinceMs >= 1_000 * afterSeconds,
  );
  if (isLost) return start;
  if (checks.length < volumes.length) return wait(`waiting for node ${nodeName} to check the volume`);
  if (checks.some(({ error }) => error !== undefined))
    return reject(
      `the agent of node ${nodeName} is connected, but did not check the volume. If the volume is intact, move it. Otherwise switch the node off, and try again`,
    );
  if (isReady(nodeName, view)) return reject(movable(nodeName));
  return wait(
    `node ${nodeName} is not ready, but connected, and the volume is intact: waiting until it is switched off`,
  );
}

/** Locks the volumes, and withdraws every task that would read them. The first write decides for the whole group. */
function failoverStart({ nodeName, volumes }: StandbyGroup, view: View, now: Now): readonly Write[] {
  const first = volumes.find(isFailingOver)?.copies.standby;
  const needsRelease = first === undefined ? isConnected(nodeName, view) : first.release !== undefined;
  return volumes.flatMap(({ copies: { standby }, volume }) => {
    if (
      standby?.complete === undefined ||
      standby.activity === 'failingOver' ||
      standby.nodeName !== (first ?? standby).nodeName
    )
      return [];
    const release = { id: `release-${uniqueSuffix(volume, now)}`, isConfirmed: false };
    return copiesWrite(volume, {
      // Its target stays as an orphan, because it may be newer than the standby copy.
      move: undefined,
      standby: withFailover(standby, needsRelease ? release : undefined),
    });
  });
}

/** Continues a failover: locks all volumes, removes the pods of the old node, and then switches the volumes. */
export function failoverWrites(group: StandbyGroup, view: View, now: Now): readonly Write[] {
  const locked = group.volumes.filter(isFailingOver);
  const target = locked[0]?.copies.standby?.nodeName ?? '';
  if (view.of(nodes).get(target) === undefined) return locked.flatMap(unlockWrites);
  if (locked.some(({ copies }) => copies.standby?.complete?.isLost) && !hasSwitched(group))
    return locked.flatMap(unlockWrites);
  const locks = failoverStart(group, view, now);
  if (locks.length > 0) return locks;
  const users = usersOf(locked, view).filter(({ spec }) => spec.nodeName === group.nodeName);
  const stop = (pod: (typeof users)[number]) =>
    podDeletion(pod, 'VolumeFailover', `The pod's volume fails over to node ${target}`);
  const releases = locked.flatMap(({ copies }) => copies.standby?.release ?? []);
  // Without a release, a node that has just returned confirms that its pods have stopped by removing them.
  const mayWrite =
    releases.length === 0
      ? users.length > 0 && isConnected(group.nodeName, view)
      : releases.some(({ isConfirmed }) => !isConfirmed) && !(isSilent(group, view, now) && isNodeGivenUp(group, view));
  if (mayWrite) return users.filter((pod) => !isDeleting(pod)).map(stop);
  // An evicted pod has finished, but without an engine its node cannot remove it, and a StatefulSet waits for its name.
  const terminating = locked
    .flatMap(({ claim }) => view.of(pods).by('claim', objectKey(claim)))
    .filter(
      ({ metadata, spec }) => spec.nodeName === group.nodeName && Number(metadata.deletionGracePeriodSeconds) > 0,
    );
  const remaining = [...new Set([...users, ...terminating])];
  if (remaining.length > 0) return remaining.map((pod) => ({ ...stop(pod), gracePeriodSeconds: 0 }));
  const isAutomatic = !isFailoverRequested(group);
  return [
    ...locked.flatMap((each) => supersededMoveWrites(each, { subject: 'a failover', to: target }, now)),
    ...locked.flatMap((each) => endWrites(each, { isAutomatic }, view, now)),
    ...stoppedJobs(locked, view),
  ];
}

/** Whether a volume has already left the group, so that the others have to follow it. */
function hasSwitched({ members, volumes }: StandbyGroup): boolean {
  return Math.max(...members.map(({ standby }) => standby.group?.length ?? 1)) > volumes.length;
}

function unlockWrites({ copies: { standby }, volume }: ClaimedVolume): readonly Write[] {
  return [copiesWrite(volume, { standby: standby && withoutFailover(standby) })];
}

/** Switches to the standby copy, or unlocks the volume if that is gone. The old directory is kept: it has newer data. */
function endWrites(
  { claim, copies, location, volume }: ClaimedVolume,
  { isAutomatic }: { readonly isAutomatic: boolean },
  view: View,
  now: Now,
): readonly Write[] {
  if (copies.standby === undefined) return [];
  const standby = withoutFailover(copies.standby);
  const { complete, nodeName } = standby;
  const node = view.of(nodes).get(nodeName);
  if (node === undefined || complete === undefined) return [copiesWrite(volume, { standby })];
  const message = `failed over from node ${location.nodeName} to the standby copy on node ${nodeName}; changes after ${formatTime(complete.asOfMs)} may be lost, and remain in the directory ${location.directory} of the old node`;
  const unused = standbyLocations(standby).filter(({ directory }) => directory !== complete.directory);
  const obsolete = [...(copies.obsolete ?? []), ...unused];
  const event = { about: claim, type: 'Warning', reason: 'VolumeFailedOver', message } as const;
  // The data on the old node still counts if the copy is lost, or if a recovered state repeats the failover.
  const cause = complete.isLost || standby.inventory ? 'copy' : 'failover';
  // Otherwise only the user has said that the node is off. If it is cut off, its pods still accept writes.
  const hadStopped = (copies.standby.release ?? standby.fence)?.isConfirmed === true;
  const request = { kind: 'failover', isAutomatic, copyMs: complete.asOfMs, hadStopped } as const;
  return [
    copiesWrite(
      relocated(volume, node, { directory: complete.directory, cause, request }, now),
      { standby: undefined, obsolete },
      event,
    ),
  ];
}
