import {
  directoryCreatedAnnotation,
  formatTime,
  isCancellationText,
  resources,
  type Stored,
  switchReason,
  volumeAccess,
  volumeHistoryOf,
} from '@berth/api';
import {
  awaitsRestore,
  type Restore,
  type RestoreClaimStatus,
  type RestoreStatus,
  restoredAnnotation,
  restoredDataLines,
  restoreErrorAnnotation,
  restoreFromAnnotation,
  restoreProgressAnnotation,
  restoreWarnings,
  restoringAnnotation,
} from '@berth/api/backup';
import { parseTime } from '@berth/api/basics';
import { isSameStandby, olderThanRestore } from '@berth/api/volume-copy';
import type { Now, Plan, View, Write } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { controllerOf, isDeleting } from '../ownership.ts';
import { remainingDelayMs } from '../stored-time.ts';
import { isUnreachable } from '../volume/claim-wait.ts';
import { companionsOf, copiesWrite } from '../volume-copy/claimed-volume.ts';
import { stoppedJobs } from '../volume-copy/completed-jobs.ts';
import { isFailingOver } from '../volume-copy/failover.ts';
import { withKeptStandby } from '../volume-copy/last-copies.ts';
import { podDeletion } from '../volume-copy/pod-stopping.ts';
import { firstVolumeWrites } from './first-volume.ts';
import { hostDirectoryObstacle } from './host-directory-users.ts';
import { restoreHold } from './restore-hold.ts';
import {
  hasOwnLock,
  hasOwnRequest,
  hasStarted,
  isRestored,
  lockOf,
  type Member,
  mayReplace,
  membersOf,
  podsOf,
  replacementObstacle,
  requestOf,
} from './restore-member.ts';
import { type Placement, placementsOf, relocation } from './restore-placement.ts';
import { isFromAnnotations } from './restore-requests.ts';
import { annotateClaim, annotateVolume, endRequest, restoredBackup, restoreStatus } from './restore-writes.ts';

/** The pause before a failed step of an irreversible restore is tried again. */
const retryMs = 10_000;
/** A Restore whose volumes have yet to switch, or that waits for workloads, is reconciled this often. */
const recheckMs = 2_000;
/** Further warnings are left out of the status, and longer ones are truncated. */
const warningsMax = 20;
const warningLengthMax = 2_000;
const cancelled = { reason: 'Cancelled', message: 'no data was changed, because the restore was cancelled' } as const;

interface TrackedMember extends Member {
  readonly state: RestoreClaimStatus;
  /** Undefined if the volume already names the directory that gets the data. */
  readonly placement: Placement | undefined;
}

interface Run {
  readonly restore: Stored<Restore>;
  readonly members: readonly TrackedMember[];
  /** The members that pods cannot use with their restored data yet. */
  readonly pending: readonly TrackedMember[];
  readonly view: View;
  readonly now: Now;
}

/** The next step of an unfinished Restore that no other one holds back. */
export function planRestore(restore: Stored<Restore>, view: View, now: Now): Plan {
  const { phase, claims } = restore.status ?? {};
  const provisioning = firstVolumeWrites(restore, view, now);
  if (provisioning !== undefined) return { writes: provisioning, requeueAfterMs: recheckMs };
  const present = membersOf(restore, view)
    // A claim that was created again under the same name is another claim.
    .filter((member) => phase !== 'Committing' || mayReplace(member) || isRestored(member));
  const placements = placementsOf(restore, present, view, now);
  const members = present.map((member) => {
    const placement = placements.get(member.name);
    const before = claims?.find(({ name }) => name === member.name);
    return { ...member, placement, state: stateOf(member, placement, before) };
  });
  const run = { restore, members, pending: members.filter((member) => !isRestored(member)), view, now };
  const recheck = placements.size > 0 && { requeueAfterMs: recheckMs };
  if (phase === undefined) return { writes: begin(run), ...recheck };
  if (phase === 'Aborting') return { writes: cleanUp(run) };
  return { ...(phase === 'Committing' ? commit(run) : { writes: prepare(run) }), ...recheck };
}

/** After a move or a failover, the files are staged again beside the new directory. */
function stateOf(
  member: Member,
  placement: Placement | undefined,
  before: RestoreClaimStatus | undefined,
): RestoreClaimStatus {
  const { directory, nodeName } = placement?.kind === 'placed' ? placement.location : member.location;
  const wasLocked = before === undefined ? lockOf(member) !== undefined : before.wasLocked === true;
  const attempt = (before?.attempt ?? 0) + 1;
  const hasData = member.volume.metadata.annotations?.[directoryCreatedAnnotation] !== undefined;
  const kept = member.source.local && hasData && { replaced: member.location.directory };
  const state =
    before?.nodeName === nodeName && before.directory === directory
      ? before
      : {
          name: member.name,
          nodeName,
          directory,
          step: 'Staging' as const,
          attempt,
          ...(wasLocked && { wasLocked }),
          ...kept,
        };
  return isRestored(member) ? { ...state, step: 'Committed' } : state;
}

function begin(run: Run): readonly Write[] {
  const { members, now, pending, restore } = run;
  // Volumes that already wait for these sources have no data to keep.
  const isIrreversible = members.length === restore.spec.claims.length && pending.every(hasOwnLock);
  const failure = isIrreversible ? undefined : failureOf(run);
  if (failure !== undefined) return restoreStatus(restore, { phase: 'Aborting', ...failure }, now);
  const [wait] = pending.flatMap(({ placement }) => (placement?.kind === 'waiting' ? placement.why : []));
  if (wait !== undefined && !isIrreversible) return restoreStatus(restore, { message: wait }, now);
  // The annotation keeps the backup from expiring, and shows the restore to older clients and servers.
  const requests = pending
    .filter((member) => !isFromAnnotations(restore) || (isIrreversible && requestOf(member) === undefined))
    .flatMap((member) =>
      annotateClaim(member, { [restoreFromAnnotation]: member.text, [restoreErrorAnnotation]: undefined }),
    );
  const replaced = pending.filter(({ claim, source }) => source.replaces === claim.metadata.uid);
  const start: RestoreStatus = isIrreversible
    ? { phase: 'Committing', podUids: podUidsOf(replaced, run.view) }
    : { phase: 'Staging' };
  const claims = members.map(({ state }) => state);
  return [...requests, ...restoreStatus(restore, { ...start, claims, ...warningsOf(run), message: 'starting' }, now)];
}

function warningsOf({ members, restore, view }: Run): Pick<RestoreStatus, 'warnings'> {
  // A client creates the missing claims of a namespace after the Restore, and each of them gets its own.
  const isRestoredSeparately = (name: string): boolean => {
    const claim = view.of(resources.persistentVolumeClaims).get(keyOf(restore.metadata.namespace, name));
    return claim === undefined || awaitsRestore(claim);
  };
  const all = restoreWarnings(new Map(members.map(({ name, source }) => [name, source])), isRestoredSeparately);
  return all.length === 0 ? {} : { warnings: all.slice(0, warningsMax).map((text) => text.slice(0, warningLengthMax)) };
}

/** Stages the files, locks the volumes and stops their pods. All of this can be undone. */
function prepare(run: Run): readonly Write[] {
  const { members, now, pending, restore, view } = run;
  const podUids = podUidsOf(pending, view);
  // An older leader has replaced some of the data meanwhile.
  if (pending.length < members.length && pending.every(hasOwnLock))
    return report(run, { phase: 'Committing', podUids });
  const failure = pending.every(hasOwnRequest) ? failureOf(run) : cancelled;
  if (failure !== undefined) {
    const claims = (restore.status?.claims ?? []).map((state) => ({ ...state, step: 'Discarding' as const }));
    return restoreStatus(restore, { phase: 'Aborting', ...failure, claims }, now);
  }
  if (
    !pending.every(({ state, volume }) => state.step === 'Staged' && switchReason(volumeAccess(volume)) === undefined)
  )
    return report(run, {});
  const unlocked = pending.filter((member) => lockOf(member) === undefined);
  if (unlocked.length > 0) return unlocked.flatMap((member) => lock(member, view));
  if (restore.status?.phase === 'Staging') return report(run, { phase: 'Stopping', podUids });
  return stopPods(run) ?? report(run, { phase: 'Committing' });
}

/** Why a restore that has changed no data yet must not continue. */
function failureOf(run: Run): Pick<RestoreStatus, 'message' | 'reason'> | undefined {
  const { pending, restore, view } = run;
  if (isDeleting(restore)) return cancelled;
  const because = (name: string, why: string) => ({
    message: `no data was changed, because claim ${name} cannot be restored: ${why}`,
  });
  const [missing] = missingClaims(run);
  if (missing !== undefined)
    return because(
      missing,
      'it does not exist, is being deleted, or has no local volume. If it has lost its volume, delete it and restore it again',
    );
  for (const member of pending) {
    // A move that has started on one volume would wait forever for another that is locked.
    // A restore that waited for an adoption would replace the data that the administrator has just chosen.
    const access = volumeAccess(member.volume);
    const moving = pending.some(hasOwnLock) || access.state === 'outdated' ? switchReason(access) : undefined;
    const why =
      errorOf(member, view) ??
      replacementObstacle(member, view) ??
      hostDirectoryObstacle(member, pending, view) ??
      (moving && `its volume ${moving}`);
    if (why !== undefined) return because(member.name, why);
  }
  return undefined;
}

function errorOf({ placement, state: { error, nodeName } }: TrackedMember, view: View): string | undefined {
  if (placement?.kind === 'impossible') return placement.why;
  if (error === undefined || !isUnreachable(view.of(resources.nodes).get(nodeName))) return error;
  return `${error}. ${lostNodeAdvice(nodeName)}`;
}

function lostNodeAdvice(nodeName: string): string {
  return `If the node is permanently lost, run "berth node remove ${nodeName}", and a restore will use another node`;
}

/** Switches the volumes to their new directories, and retries until all are in place. Only then does it unlock any volume. */
function commit(run: Run): Plan {
  const { members, now, pending, view } = run;
  if (pending.every(({ state }) => state.step === 'Committed'))
    return { writes: finish(run), requeueAfterMs: recheckMs };
  const locks = pending.filter((member) => !hasOwnLock(member)).flatMap((member) => lock(member, view));
  if (locks.length > 0) return { writes: locks };
  const isStaged = pending.every(
    ({ state, volume }) =>
      state.step !== 'Staging' && state.step !== 'Failed' && switchReason(volumeAccess(volume)) === undefined,
  );
  const stopping = isStaged ? stopPods(run) : undefined;
  if (stopping !== undefined) return { writes: stopping };
  const relocations = pending.flatMap((member) =>
    isStaged && member.placement?.kind === 'placed' ? relocation(member, member.placement.location, view, now) : [],
  );
  if (relocations.length > 0) return { writes: relocations };
  const delayMs = ({ failedAt }: RestoreClaimStatus) => remainingDelayMs(parseTime(failedAt ?? '') ?? 0, retryMs, now);
  const claims = members.map(({ state }): RestoreClaimStatus => {
    if (state.step === 'Staged' && isStaged) return { ...state, step: 'Committing' };
    // A commit whose report was lost has consumed the staged files, so every retry stages first.
    const isDue = state.step === 'Failed' && delayMs(state) <= 0;
    return isDue ? { ...state, step: 'Staging', attempt: state.attempt + 1 } : state;
  });
  const delays = claims.filter(({ step }) => step === 'Failed').map(delayMs);
  return { writes: report(run, { claims }), ...(delays.length > 0 && { requeueAfterMs: Math.min(...delays) }) };
}

/** All standby copies are marked before any volume is unlocked, so that no failover undoes a part of the restore. */
function finish(run: Run): readonly Write[] {
  // After a failover that has begun, the restore is repeated on the standby's node.
  if (run.pending.some((member) => companionsOf(member, run.view).some(isFailingOver))) return report(run, {});
  const marks = run.pending.flatMap(({ copies: { standby }, volume }) => {
    const marked = standby && olderThanRestore(standby);
    return isSameStandby(marked, standby) ? [] : [copiesWrite(volume, { standby: marked })];
  });
  if (marks.length > 0) return marks;
  const hold = restoreHold(run.restore, run.pending.length, run.view);
  if (hold === undefined) return release(run);
  const claims = run.members.map(({ state }) => state);
  return [...hold.writes, ...restoreStatus(run.restore, { claims, message: hold.message }, run.now)];
}

function release(run: Run): readonly Write[] {
  const { members, now, pending, restore } = run;
  const unlocks = pending.flatMap((member) =>
    annotateVolume(member, {
      [directoryCreatedAnnotation]:
        member.volume.metadata.annotations?.[directoryCreatedAnnotation] ?? formatTime(now.wallMs),
      [restoringAnnotation]: undefined,
      [restoredAnnotation]: member.source.id,
    }),
  );
  const missing = missingClaims(run);
  const isAdopted = (member: Member) => isRestored(member) && volumeHistoryOf(member.volume).isCopy === false;
  const results = [
    ...members.flatMap((member) =>
      isAdopted(member)
        ? `claim ${member.name} keeps its adopted directory`
        : restoredDataLines(member.claim, member.state),
    ),
    ...missing.map((name) => `claim ${name} was deleted or lost its volume during the restore`),
  ];
  const phase = missing.length === 0 && !members.some(isAdopted) ? 'Completed' : 'Failed';
  const status: RestoreStatus = {
    phase,
    message: [...new Set(results)].join('; ') || 'the new claims no longer wait for the workloads',
    claims: members.map(({ state }) => state),
    podUids: [],
  };
  const ended = requestersOf(run).flatMap((member) =>
    endRequest(member, undefined, isAdopted(member) ? {} : restoredBackup(member)),
  );
  // An import ends without its command. The restore of a backup stops Jobs itself, because it may bring their results.
  const imported = pending.filter(({ source }) => source.local?.kind === 'upload');
  return [...stoppedJobs(imported, run.view), ...unlocks, ...ended, ...restoreStatus(restore, status, now)];
}

/** Unlocks the volumes at once. The restore ends when the staged files are removed, so that the next one keeps its own. */
function cleanUp(run: Run): readonly Write[] {
  const { now, restore, view } = run;
  const { claims = [], message, reason } = restore.status ?? {};
  const locking = new Set(claims.flatMap(({ name, wasLocked }) => (wasLocked === true ? [] : [name])));
  const sources = new Map(restore.spec.claims.map(({ name, source }) => [name, source]));
  // A volume may outlive its claim, so it is not looked up through the claim.
  const unlocks = view
    .of(resources.persistentVolumes)
    .list()
    .filter((volume) => {
      const { name = '', namespace } = volume.spec?.claimRef ?? {};
      const isOwn = namespace === restore.metadata.namespace && locking.has(name);
      return isOwn && volumeAccess(volume).restore === sources.get(name);
    })
    .flatMap((volume) => annotateVolume({ volume }, { [restoringAnnotation]: undefined }));
  const isClean = claims.every(({ step }) => step !== 'Discarding');
  const error = reason === 'Cancelled' || isCancellationText(message) ? undefined : message;
  return [
    ...unlocks,
    ...requestersOf(run).flatMap((member) => endRequest(member, error)),
    ...(isClean ? restoreStatus(restore, { phase: 'Failed', podUids: [] }, now) : []),
  ];
}

/** The members whose request ends with this restore. A newer request on a claim stays. */
function requestersOf({ members }: Run): readonly TrackedMember[] {
  return members.filter((member) => hasOwnRequest(member) || requestOf(member) === undefined);
}

function lock({ text, volume }: Member, view: View): readonly Write[] {
  return annotateVolume({ volume: withKeptStandby(volume, view) }, { [restoringAnnotation]: text });
}

/** These pods may have mounted a volume without having started. Their successors wait for the volume, and stay. */
function podUidsOf(members: readonly Member[], view: View): readonly string[] {
  return podsOf(members, view).flatMap((pod) => (controllerOf(pod) === undefined ? [] : [pod.metadata.uid]));
}

/** Undefined once no pod can be using the volumes. */
function stopPods(run: Run): readonly Write[] | undefined {
  const { metadata, status } = run.restore;
  const pods = podsOf(run.pending, run.view).filter(
    (pod) => hasStarted(pod) || status?.podUids?.includes(pod.metadata.uid) === true,
  );
  if (pods.length === 0) return undefined;
  const why = `The restore ${metadata.name} replaces the data of the pod's volume`;
  return [
    ...pods.filter((pod) => !isDeleting(pod)).map((pod) => podDeletion(pod, 'VolumeRestore', why)),
    ...report(run, {}, `stopping the pods ${pods.map((pod) => pod.metadata.name).join(', ')}`),
  ];
}

function missingClaims({ members, restore }: Run): readonly string[] {
  return restore.spec.claims.map(({ name }) => name).filter((name) => !members.some((each) => each.name === name));
}

/** Writes the status, and shows the progress on the claims. `activity` applies to all of them. */
function report(
  { members, now, pending, restore, view }: Run,
  changes: RestoreStatus,
  activity?: string,
): readonly Write[] {
  const retryOf = (member: TrackedMember) =>
    volumeAccess(member.volume).state === 'outdated'
      ? undefined
      : member.state.error && `the restore failed and will be tried again: ${errorOf(member, view)}`;
  const lines = members.map((member) => `${member.name}: ${retryOf(member) ?? progressOf(member, view)}`);
  const status = { claims: members.map(({ state }) => state), message: activity ?? lines.join(' | '), ...changes };
  const shown = pending.flatMap((member) =>
    annotateClaim(member, {
      [restoreProgressAnnotation]: member.state.step === 'Failed' ? undefined : (activity ?? progressOf(member, view)),
      [restoreErrorAnnotation]: retryOf(member),
    }),
  );
  return [...restoreStatus(restore, status, now), ...shown];
}

function progressOf({ state: { nodeName, progress, step }, volume }: TrackedMember, view: View): string {
  const moving = switchReason(volumeAccess(volume));
  if (moving !== undefined) return `waiting, because its volume ${moving}`;
  if (step !== 'Committed' && isUnreachable(view.of(resources.nodes).get(nodeName)))
    return `waiting for node ${nodeName}, which is unreachable. ${lostNodeAdvice(nodeName)}`;
  if (step === 'Staging') return progress ?? `restoring on node ${nodeName}`;
  return step === 'Staged' ? `the files are on node ${nodeName}` : 'replacing the data';
}
