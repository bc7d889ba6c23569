import { directoryCreatedAnnotation, resources, sameValue, switchReason, volumeAccess } from '@berth/api';
import { drainingSince } from '@berth/api/maintenance';
import {
  type CopyAttempt,
  type FoundCopy,
  hasSucceeded,
  refreshLocation,
  standbyLocations,
  withAttempt,
  withInventory,
} from '@berth/api/volume-copy';
import type { Now, View, Write } from '../controller.ts';
import { remainingDelayMs } from '../stored-time.ts';
import {
  copiesWrite,
  isReady,
  newAttempt,
  newDirectory,
  sourceObstacle,
  uniqueSuffix,
  writersOf,
} from './claimed-volume.ts';
import {
  hasLostCopy,
  predatesRestore,
  type StandbyGroup,
  type StandbyMember,
  separateCopies,
  shareGeneration,
  standbyWrites,
} from './standby-group.ts';

/** The least time between two refreshes, and the time after a failed one. */
const restMs = 1_000;
const retryMs = 5_000;
/** A refresh that pauses containers is retried after this time, or after half its interval if that is shorter. */
const pausingRetryMs = 60_000;

type Consistency = Pick<CopyAttempt, 'inconsistency'> & { readonly isConsistent: boolean };

/** A volume that no pod has mounted yet has no directory, and does not delay the others. */
export function refreshedMembers({ members }: StandbyGroup): readonly StandbyMember[] {
  return members.filter(({ volume }) => volume.metadata.annotations?.[directoryCreatedAnnotation] !== undefined);
}

/** The shortest pause that a claim of the group allows. */
export function pauseSecondsOf({ requesters }: StandbyGroup): number | undefined {
  const all = requesters.flatMap(({ request }) => request.pauseSeconds ?? []);
  return all.length === 0 ? undefined : Math.min(...all);
}

/** Empty unless all members take part in one refresh, which includes exactly their volumes and their present data. */
function attemptsOf(members: readonly StandbyMember[]): readonly CopyAttempt[] {
  const attempts = members.flatMap(({ standby }) => standby.attempt ?? []);
  const expected = { id: attempts[0]?.refresh?.id, directories: members.map(({ location }) => location.directory) };
  return attempts.length === members.length &&
    attempts.every((each) => sameValue(each.refresh, expected) && each.predatesRestore !== true)
    ? attempts
    : [];
}

/**
 * Makes the results of a refresh the complete copies. The first write decides for the whole group: if the plan is
 * interrupted, the next one finishes it. Nothing else may be planned for the group before that.
 */
export function resultWrites(group: StandbyGroup, now: Now): readonly Write[] {
  const members = refreshedMembers(group);
  const remaining = members.flatMap((member) => {
    const id = member.standby.attempt?.refresh?.id;
    const decided = members.find(({ standby }) => standby.complete?.generation === id)?.standby.complete;
    return id === undefined || decided === undefined ? [] : promotion(member, decided, now);
  });
  if (remaining.length > 0) return remaining;
  // The capture may have been taken after a restore replaced only some of the directories.
  if (members.some(({ volume }) => volumeAccess(volume).restore !== undefined)) return [];
  const attempts = attemptsOf(members);
  const fail = (lastError: string) => standbyWrites(members, ({ standby }) => ({ ...standby, lastError }));
  const error = attempts.find((attempt) => attempt.error !== undefined)?.error;
  if (error !== undefined) return fail(error);
  if (attempts.length === 0 || !attempts.every(hasSucceeded)) return [];
  const result = consistencyOf(attempts, group);
  if (!result.isConsistent && pauseSecondsOf(group) !== undefined && hasGoodCopy(members))
    return fail(`a newer copy was not consistent: ${result.inconsistency ?? 'files changed while it was made'}`);
  return members.flatMap((member) => promotion(member, result, now));
}

/** An earlier release called each of several copies consistent, although they are not consistent together. */
function hasGoodCopy(members: readonly StandbyMember[]): boolean {
  return (
    !members.some(hasLostCopy) &&
    members.some(
      ({ standby: { complete } }) =>
        complete?.isConsistent === true && (members.length === 1 || complete.generation !== undefined),
    )
  );
}

function consistencyOf(attempts: readonly CopyAttempt[], group: StandbyGroup): Consistency {
  const changed = attempts.find(({ isConsistent }) => isConsistent !== true);
  if (changed !== undefined)
    return { isConsistent: false, ...(changed.inconsistency && { inconsistency: changed.inconsistency }) };
  const captures = new Set(attempts.map(({ captureId }) => captureId));
  if (attempts.length === 1 || (captures.size === 1 && !captures.has(undefined))) return { isConsistent: true };
  const need =
    pauseSecondsOf(group) === undefined
      ? 'berth.dev/standby-pause'
      : 'the current release on the servers and both nodes';
  const cause = captures.has(undefined) ? `which needs ${need}` : `because node ${group.nodeName} lost their capture`;
  return { isConsistent: false, inconsistency: `${separateCopies}, ${cause}` };
}

/** The two directories change roles. After a change of the node, those on the old node are removed. */
function promotion(
  { copies, standby, volume }: StandbyMember,
  { inconsistency, isConsistent }: Consistency,
  now: Now,
): readonly Write[] {
  const { attempt, replacement } = standby;
  const { directory, nodeName } = refreshLocation(standby);
  if (attempt?.refresh === undefined || !hasSucceeded(attempt)) return [];
  const complete = {
    directory,
    asOfMs: attempt.startedMs,
    durationMs: Math.max(0, (attempt.endedMs ?? 0) - attempt.startedMs),
    isConsistent,
    generation: attempt.refresh.id,
    ...(inconsistency && { inconsistency }),
    ...(attempt.predatesRestore === true && { predatesRestore: true }),
    ...(attempt.afterDrain && { afterDrain: attempt.afterDrain }),
  };
  const kept = standby.complete?.isKept ? standby.complete.directory : undefined;
  const reused = replacement || kept || standby.complete?.isLost ? undefined : standby.complete?.directory;
  const spare = reused ?? newDirectory(volume, 'standby', now);
  const unused = standbyLocations(standby).filter((each) => ![directory, spare, kept].includes(each.directory));
  const obsolete = [...(copies.obsolete ?? []), ...unused];
  const idle = {
    ...withInventory(withAttempt(standby, undefined), undefined),
    lastError: undefined,
    replacement: undefined,
  };
  return [copiesWrite(volume, { standby: { ...idle, nodeName, complete, spare }, obsolete })];
}

/**
 * In a new epoch, the node's records decide which directory is the complete copy: that of the latest refresh which
 * `resultWrites` would have accepted. A later copy becomes an orphan. The first write decides for the whole group.
 */
export function inventoryWrites(group: StandbyGroup, now: Now): readonly Write[] {
  const asked = group.members.filter(({ standby }) => standby.inventory !== undefined);
  if (asked.some(({ standby }) => standby.inventory?.copies === undefined)) return [];
  const members = refreshedMembers(group);
  const decided = members.find((member) => !asked.includes(member))?.standby.complete;
  const chosen = decided ?? latestRefresh(members, group);
  return standbyWrites(asked, (member) => {
    const standby = withInventory(withAttempt(member.standby, undefined), undefined);
    const stored = standby.complete;
    const copies = usableCopies(member);
    const { directory } = copies.find(({ startedMs }) => startedMs === chosen?.asOfMs) ?? {};
    const { durationMs = 0, isKept, predatesRestore } = stored ?? {};
    const marks = { ...(predatesRestore && { predatesRestore }), ...(isKept && { isKept }) };
    const complete = chosen && directory ? { ...chosen, directory, durationMs, ...marks } : stored;
    const orphans = copies.flatMap((each) => (each.startedMs > (complete?.asOfMs ?? 0) ? each.directory : []));
    const other = directory === standby.spare ? stored?.directory : standby.spare;
    const spare = other === undefined || orphans.includes(other) ? newDirectory(member.volume, 'standby', now) : other;
    return { ...standby, spare, complete: complete && !orphans.includes(complete.directory) ? complete : undefined };
  });
}

function usableCopies({ standby: { complete, inventory } }: StandbyMember): readonly FoundCopy[] {
  return inventory?.copies?.filter(({ startedMs }) => startedMs >= (complete?.asOfMs ?? 0)) ?? [];
}

/** The attempts of one refresh have the same start time. */
function latestRefresh(members: readonly StandbyMember[], group: StandbyGroup) {
  const refreshes = [...Map.groupBy(members.flatMap(usableCopies), ({ startedMs }) => startedMs)]
    .filter(([, copies]) => copies.length === members.length)
    .map(([asOfMs, copies]) => ({ ...consistencyOf(copies, group), asOfMs, generation: asOfMs.toString(36) }))
    .toSorted((a, b) => b.asOfMs - a.asOfMs);
  return refreshes.find(({ isConsistent }) => isConsistent || pauseSecondsOf(group) === undefined) ?? refreshes[0];
}

/** Why no refresh of these volumes can start now. */
export function refreshObstacle(members: readonly StandbyMember[], view: View): string | undefined {
  for (const member of members) {
    const { nodeName } = refreshLocation(member.standby);
    const obstacle =
      sourceObstacle(member, view) ?? (isReady(nodeName, view) ? undefined : `node ${nodeName} is not ready`);
    if (obstacle !== undefined) return obstacle;
  }
  return undefined;
}

/** Identifies the drain of the group's node, once no pod can write to the volumes. `kubectl drain` leaves only a cordon. */
function stoppingDrain({ nodeName, volumes }: StandbyGroup, view: View): string | undefined {
  const node = view.of(resources.nodes).get(nodeName);
  if (node?.spec?.unschedulable !== true || writersOf(volumes, view).length > 0) return undefined;
  return drainingSince(node) ?? 'cordon';
}

/** As soon as a pod can write again, no earlier copy counts as having the last writes. */
export function drainEndWrites(group: StandbyGroup, view: View): readonly Write[] {
  if (stoppingDrain(group, view) !== undefined) return [];
  const unmarked = <T extends { readonly afterDrain?: string }>({ afterDrain: _, ...copy }: T) => copy;
  return standbyWrites(group.members, ({ standby }) => {
    const { attempt, complete } = standby;
    return {
      ...withAttempt(standby, attempt && unmarked(attempt)),
      complete: complete && unmarked(complete),
    };
  });
}

/** Whether a drain has stopped the group's pods, and the complete copies may be older than their last writes. */
export function lacksLastWrites(group: StandbyGroup, view: View): boolean {
  const drain = stoppingDrain(group, view);
  return drain !== undefined && refreshedMembers(group).some(({ standby }) => standby.complete?.afterDrain !== drain);
}

/** A refresh starts early enough to be complete before the previous copy is older than the shortest interval. */
export function refreshInMs(group: StandbyGroup, view: View, now: Now): number {
  const members = refreshedMembers(group);
  const attempts = attemptsOf(members);
  const isRunning = attempts.some(({ endedMs }) => endedMs === undefined);
  // The spare directory may have the only complete copy.
  const awaitsInventory = members.some(
    ({ standby: { inventory, replacement } }) => inventory && !inventory.copies && !replacement,
  );
  if (members.length === 0 || isRunning || awaitsInventory || refreshObstacle(members, view) !== undefined)
    return Number.POSITIVE_INFINITY;
  const intervalMs = 1_000 * Math.min(...members.map(({ request }) => request.intervalSeconds));
  // The pods of a locked volume are waiting for the last copy of its move.
  const isAwaited =
    lacksLastWrites(group, view) && members.every(({ volume }) => switchReason(volumeAccess(volume)) === undefined);
  if (isAwaited && attempts.every(({ afterDrain }) => afterDrain === undefined)) return 0;
  if (attempts.length > 0) {
    const afterErrorMs = pauseSecondsOf(group) === undefined ? retryMs : Math.min(pausingRetryMs, intervalMs / 2);
    // A pause that was too short would probably be too short again. After a restore, it may have met the start of a pod.
    const delayMs = attempts.every(hasSucceeded) && !predatesRestore(group) ? intervalMs / 2 : afterErrorMs;
    return remainingDelayMs(Math.max(...attempts.map(({ endedMs = 0 }) => endedMs)), delayMs, now);
  }
  if (predatesRestore(group) || members.some(hasLostCopy)) return 0;
  if (!shareGeneration(members) || members.some(({ standby }) => standby.replacement ?? standby.attempt)) return 0;
  const durationMs = Math.max(...members.map(({ standby }) => standby.complete?.durationMs ?? 0));
  const leadMs = Math.max(2 * durationMs, intervalMs / 4);
  return remainingDelayMs(
    members[0]?.standby.complete?.asOfMs ?? 0,
    Math.max(intervalMs - leadMs, durationMs + restMs),
    now,
  );
}

/** The age that the copies reach with the schedule of `refreshInMs`, if each refresh takes as long as the last one. */
export function standbyAgeMaxMs(members: readonly StandbyMember[]): number {
  const intervalMs = 1_000 * Math.min(...members.map(({ request }) => request.intervalSeconds));
  const durationMs = Math.max(...members.map(({ standby }) => standby.complete?.durationMs ?? 0));
  return Math.max(intervalMs, 2 * durationMs + restMs);
}

/** Starts a refresh if one is due. If the plan is interrupted, the next one starts another refresh. */
export function refreshWrites(group: StandbyGroup, view: View, now: Now): readonly Write[] {
  const members = refreshedMembers(group);
  if (members[0] === undefined || refreshInMs(group, view, now) > 0) return [];
  const refresh = {
    id: uniqueSuffix(members[0].volume, now),
    directories: members.map(({ location }) => location.directory),
  };
  const afterDrain = stoppingDrain(group, view);
  return standbyWrites(members, ({ standby, volume }) =>
    withAttempt(standby, { ...newAttempt(volume, 'standby', now), refresh, ...(afterDrain && { afterDrain }) }),
  );
}
