import { formatTime, isConversionFinished, isSameLocation, localVolumeLocation, resources } from '@berth/api';
import {
  isBackupFinished,
  isRestoreFinished,
  recoveredAtAnnotation,
  recoveryRetentionDays,
  restoreSourceOf,
} from '@berth/api/backup';
import { releaseTitle } from '@berth/api/health';
import { hasVerdict, isMoveFinished, isReleaseFinished } from '@berth/api/stack';
import {
  awaitsClone,
  cloneRecordOf,
  copyStateOf,
  snapshotResources,
  type VolumeSnapshotContent,
  withCloneRecord,
  withCopyState,
  withStandbyInventory,
} from '@berth/api/volume-copy';
import { objectKey } from '@berth/registry';
import { PendingDeletions } from './pending-deletions.ts';
import type { StateChanges } from './state-changes.ts';

/**
 * Unfinished work in a recovered or restored state may since have been finished or withdrawn, so a new epoch destroys
 * or replaces no data on its authority. Returns what the operator has to know.
 * docs/internals/restores.md covers the other kinds.
 */
export function stopUnfinishedWork(state: StateChanges, nowMs: number): readonly string[] {
  const deletions = new PendingDeletions(state);
  return [
    ...keepVolumes(state, deletions, nowMs),
    ...keepSnapshots(state, deletions),
    ...keepBackups(state, nowMs),
    ...abortRestores(state),
    ...endReleases(state, nowMs),
    ...endCopies(state),
    ...endMoves(state, nowMs),
    ...endConversions(state),
  ];
}

function* keepVolumes(state: StateChanges, deletions: PendingDeletions, nowMs: number): Generator<string> {
  for (const stored of state.list(resources.persistentVolumes)) {
    let volume = withStandbyInventory(stored, nowMs);
    const { move } = copyStateOf(volume);
    if (move?.phase === 'Verifying' || move?.phase === 'Committing')
      volume = withCopyState(volume, { move: { ...move, keepsSource: true } });
    const { metadata, spec } = volume;
    if (spec?.persistentVolumeReclaimPolicy === 'Delete' && !awaitsClone(volume) && deletions.includesVolume(volume)) {
      volume = { ...volume, spec: { ...spec, persistentVolumeReclaimPolicy: 'Retain' } };
      const claim = spec.claimRef ? ` of claim ${spec.claimRef.namespace}/${spec.claimRef.name}` : '';
      const { directory, nodeName } = localVolumeLocation(volume) ?? {};
      const rest =
        metadata.deletionTimestamp === undefined
          ? policyCommand('pv', metadata.name, 'persistentVolumeReclaimPolicy')
          : removalText(nodeName, directory ?? spec.csi?.volumeHandle);
      const reuse = metadata.deletionTimestamp
        ? ''
        : ' To use it when its claim is gone, remove its spec.claimRef.uid, and create the claim again.';
      yield retainedText(`volume ${metadata.name}${claim}`, rest, reuse);
    }
    if (volume !== stored) state.put(resources.persistentVolumes, volume);
  }
}

function* keepSnapshots(state: StateChanges, deletions: PendingDeletions): Generator<string> {
  const contents = { resource: snapshotResources.contents };
  for (const content of state.list<VolumeSnapshotContent>(contents)) {
    const { metadata, spec, status } = content;
    if (spec?.deletionPolicy !== 'Delete') continue;
    if (!deletions.includes(metadata) && !deletions.includes(spec.volumeSnapshotRef)) continue;
    const { nodeName, task } = cloneRecordOf(content) ?? {};
    const retained = { ...content, spec: { ...spec, deletionPolicy: 'Retain' } };
    state.put(contents, task?.kind === 'remove-snapshot' ? withCloneRecord(retained, undefined) : retained);
    const rest =
      metadata.deletionTimestamp === undefined
        ? policyCommand('volumesnapshotcontent', metadata.name, 'deletionPolicy')
        : removalText(nodeName, task?.directory ?? status?.snapshotHandle);
    yield retainedText(`snapshot ${spec.volumeSnapshotRef?.namespace}/${spec.volumeSnapshotRef?.name}`, rest);
  }
}

function retainedText(subject: string, rest: string, reuse: string = ''): string {
  return `${subject} was about to be deleted, and now has the policy Retain.${reuse} If its data is no longer needed, ${rest}`;
}

function policyCommand(resource: string, name: string, field: string): string {
  return `run: kubectl patch ${resource} ${name} --type merge -p '{"spec":{"${field}":"Delete"}}'`;
}

/** An object that is being deleted disappears before its policy can be changed again. */
function removalText(nodeName: string | undefined, handle = 'its data'): string {
  return nodeName === undefined
    ? `remove ${handle} in its storage system`
    : `run in the agent's data directory on node ${nodeName}: rm -rf volumes/${handle}`;
}

function* keepBackups(state: StateChanges, nowMs: number): Generator<string> {
  for (const backup of state.list(resources.backups).filter((each) => !isBackupFinished(each))) {
    state.delete(resources.backups, backup);
    yield `backup ${objectKey(backup.metadata)} was not finished, and does not continue. If it finished later, "berth backup list" shows it`;
  }
  // A backup that made up for a missed time would save the data that the operator is about to restore.
  const schedules = state.list(resources.backupSchedules);
  for (const each of schedules)
    state.put(resources.backupSchedules, { ...each, status: { ...each.status, lastScheduleTime: formatTime(nowMs) } });
  for (const target of state.list(resources.backupTargets)) {
    const { metadata } = target;
    const annotations = { ...metadata.annotations, [recoveredAtAnnotation]: formatTime(nowMs) };
    state.put(resources.backupTargets, { ...target, metadata: { ...metadata, annotations } });
    if (target.spec.readOnly !== true)
      yield `backups to the target ${metadata.name} fail until this cluster takes it over. Unless this is a trial, run: berth backup target enable --name ${metadata.name}`;
    if (schedules.some(({ spec }) => spec.target === metadata.name))
      yield `schedules skip the times that they have missed, and for ${recoveryRetentionDays} days remove none of the present backups in target ${metadata.name}. To allow removals earlier, run: kubectl annotate backuptarget ${metadata.name} ${recoveredAtAnnotation}-`;
  }
}

/** A Restore that only fills new claims replaces nothing. One that has switched a volume must switch the others too. */
function* abortRestores(state: StateChanges): Generator<string> {
  const locations = state.list(resources.persistentVolumes).map(localVolumeLocation);
  for (const restore of state.list(resources.restores)) {
    const { claims: states = [], phase } = restore.status ?? {};
    const replaces = restore.spec.claims.some(({ source }) => restoreSourceOf(source)?.replaces);
    const hasSwitched =
      phase === 'Committing' && states.some((each) => locations.some((at) => isSameLocation(each, at)));
    if (isRestoreFinished(restore) || phase === 'Aborting' || !replaces || hasSwitched) continue;
    const message =
      'a recovery of the cluster cancelled the restore: if you still need it, run "berth backup restore" again';
    const claims = states.map((each) => ({ ...each, step: 'Discarding' as const }));
    state.put(resources.restores, { ...restore, status: { ...restore.status, phase: 'Aborting', message, claims } });
    yield `restore ${objectKey(restore.metadata)} was not finished, and ${message}`;
  }
}

/** Its migration may have run since, and a later release may have followed it. */
function* endReleases(state: StateChanges, nowMs: number): Generator<string> {
  for (const release of state.list(resources.stackReleases).filter((each) => !isReleaseFinished(each))) {
    const message = 'a recovery of the cluster has ended it';
    const end = { phase: 'Failed', error: message, message, finishedAt: formatTime(nowMs) } as const;
    state.put(resources.stackReleases, { ...release, status: { ...release.status, ...end } });
    yield `${releaseTitle(release)} of the stack ${release.spec.stack} was not finished, and does not continue: deploy the stack again, or roll it back`;
  }
}

/** Its data may be gone, so a verdict would mean nothing. Its namespace is deleted without it. */
function* endCopies(state: StateChanges): Generator<string> {
  for (const copy of state.list(resources.stackCopies).filter((each) => !hasVerdict(each))) {
    state.delete(resources.stackCopies, copy);
    yield `the copy ${objectKey(copy.metadata)} was not finished, and does not continue`;
  }
}

/** Its confirmation was for another state. The requests that it has written on claims follow the rules of volumes. */
function* endMoves(state: StateChanges, nowMs: number): Generator<string> {
  for (const move of state.list(resources.stackMoves).filter((each) => !isMoveFinished(each))) {
    const { spec, status } = move;
    const end = {
      phase: 'Failed',
      message: 'a recovery of the cluster has ended it',
      finishedAt: formatTime(nowMs),
    } as const;
    if (status?.startedAt === undefined) state.delete(resources.stackMoves, move);
    else state.put(resources.stackMoves, { ...move, status: { ...status, ...end } });
    if (spec.confirmed)
      yield `the ${spec.mode.toLowerCase()} of the stack ${spec.stack} was not finished. Its volumes may still switch, and "berth volume list" shows where they are`;
  }
}

/** It may have been cancelled since, or its services may have failed. The node keeps the old data if it has switched. */
function* endConversions(state: StateChanges): Generator<string> {
  for (const conversion of state.list(resources.storageConversions).filter((each) => !isConversionFinished(each))) {
    const { name } = conversion.metadata;
    state.delete(resources.storageConversions, conversion);
    yield `the conversion of the volumes of node ${name} was not finished, and does not continue. "berth node storage ${name}" shows where they are`;
  }
}
