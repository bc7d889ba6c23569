import { isRestoreFinished, type Restore, type RestoreClaimStatus, restore } from '../berth/v1/restore.ts';
import type { TaskReport } from '../berth/v1/task-report.ts';
import {
  type AssignedTask,
  hostDirectoriesIgnored,
  type RecoveredLog,
  type ResticTask,
  type TaskSource,
} from '../storage/v1/task-source.ts';
import { formatTime } from '../text/time.ts';
import { restoreSourceOf } from '../volume/backup-annotations.ts';
import type { RestoredHostDirectory } from '../volume/host-directories.ts';

/** The directory that a restore writes, and then switches the volume to. */
export function replacementDirectory({ metadata }: Restore, volumeName: string): string {
  return `${volumeName.slice(0, 180).replace(/[.-]+$/, '')}-restored-${metadata.uid}`;
}

/** The task of the node for the current step of a claim, if that step has one. */
export function restoreTaskOf(
  { metadata: { namespace = '', uid }, spec }: Restore,
  { attempt, directory, name, nodeName, step }: RestoreClaimStatus,
): AssignedTask<ResticTask> | undefined {
  const index = spec.claims.findIndex((claim) => claim.name === name);
  const source = restoreSourceOf(spec.claims[index]?.source);
  if (source === undefined) return undefined;
  const { bytes, directory: saved, id, snapshot, target } = source;
  const repository = { target, namespace: source.namespace };
  const isNew = directory.endsWith(`-restored-${uid}`);
  const host = source.hostDirectories && { host: { id: source.groupId ?? id, copies: source.hostDirectories } };
  const refill = source.local?.kind === 'snapshot' && source.local.isCopy === true && { isRefill: true };
  const log = source.log && { log: { ...source.log, isExact: source.replaces !== '' } };
  const tasks: Readonly<Record<string, ResticTask>> = {
    Staging: source.local
      ? { kind: 'stage-local', directory, id, source: source.local, bytes, isNew, ...host }
      : { kind: 'stage', directory, id, repository, snapshot, saved, bytes, isNew, ...host, ...log },
    Committing: { kind: 'commit', directory, id, namespace, claim: name, isNew, ...host, ...refill },
    Discarding: { kind: 'discard', directory, ...host },
  };
  const task = tasks[step];
  return task && { id: `${uid}-${index}-${task.kind}-${attempt}`, nodeName, task };
}

export const restoreTaskSource: TaskSource<Restore, ResticTask> = {
  kind: restore,
  part: 'status',
  tasks: (object) =>
    isRestoreFinished(object) ? [] : (object.status?.claims ?? []).flatMap((each) => restoreTaskOf(object, each) ?? []),
  withReports(object, _nodeName, reports, nowMs) {
    const before = object.status?.claims ?? [];
    const claims = before.map((earlier) => {
      const { id = '', task } = restoreTaskOf(object, earlier) ?? {};
      const report = reports.get(id);
      const each = report?.state === 'done' ? withRecovery(earlier, report.result, nowMs) : earlier;
      const copies = task !== undefined && 'host' in task ? task.host?.copies : undefined;
      if (copies === undefined || report?.state !== 'done') return withReport(each, report, nowMs);
      const hostDirectories = copies.flatMap(({ path }) => reportedDirectory(report.result, path) ?? []);
      if (hostDirectories.length < copies.length)
        return withReport(each, { state: 'failed', error: hostDirectoriesIgnored }, nowMs);
      return withReport(each.step === 'Committing' ? { ...each, hostDirectories } : each, report, nowMs);
    });
    return claims.every((each, at) => each === before[at])
      ? undefined
      : { ...object, status: { ...object.status, claims } };
  },
};

function withRecovery(claim: RestoreClaimStatus, result: unknown, nowMs: number): RestoreClaimStatus {
  const times = (Array.isArray(result) ? result : []).map((each: Partial<RecoveredLog> | null) => each?.recoveredMs);
  const known = times.filter((each): each is number => typeof each === 'number' && each > 0);
  return known.length === 0 ? claim : { ...claim, recoveredTo: formatTime(Math.min(nowMs, ...known)) };
}

function reportedDirectory(result: unknown, path: string): RestoredHostDirectory | undefined {
  const found = Array.isArray(result) ? result.find((each) => each?.path === path) : undefined;
  return found && { path, ...(typeof found.previous === 'string' && { previous: found.previous }) };
}

function withReport(claim: RestoreClaimStatus, report: TaskReport | undefined, nowMs: number): RestoreClaimStatus {
  if (report === undefined) return claim;
  const { error, failedAt: _, progress, ...rest } = claim;
  if (report.state === 'running')
    return !report.text || report.text === progress ? claim : { ...claim, progress: report.text };
  // Files that stay are removed by the next restore, or with the volume.
  if (claim.step === 'Discarding') return { ...rest, step: 'Discarded' };
  if (report.state === 'failed')
    return { ...rest, step: 'Failed', error: `node ${claim.nodeName}: ${report.error}`, failedAt: formatTime(nowMs) };
  return claim.step === 'Staging'
    ? { ...rest, step: 'Staged', ...(error && { error }) }
    : { ...rest, step: 'Committed' };
}
