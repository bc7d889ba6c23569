import type { TaskReport } from '../../berth/v1/task-report.ts';
import type { PersistentVolume } from '../../core/v1/persistent-volume.ts';
import { isFields, isText } from '../../meta/json-annotation.ts';
import { resourceAmount } from '../../quantity/resource-amount.ts';
import type { Section } from '../../section/section.ts';
import {
  copyStateOf,
  isSameStandby,
  refreshLocation,
  type Standby,
  withAttempt,
  withChecks,
  withCopyState,
  withFailover,
  withInventory,
} from '../../volume/standby-state.ts';
import {
  type CopyAttempt,
  type FoundCopy,
  type GroupRefresh,
  type KnownCopies,
  knownCopies,
  type ObsoleteCopy,
  type VolumeCheck,
} from '../../volume/volume-copies.ts';
import type { CopyLocation } from '../../volume/volume-history.ts';
import { localVolumeLocation } from './local-volume.ts';

/** The section in which agents receive `VolumeTask`s by ID, and report `TaskReport`s. */
export const volumeTasksSection: Section<VolumeTask, Readonly<Record<string, TaskReport>>> = { name: 'volume-tasks' };

/** Brings `directory` up to date with the volume, which the node reads through a server. */
export interface CopyTask extends KnownCopies {
  readonly kind: 'copy';
  /** The name of the PersistentVolume. */
  readonly volume: string;
  readonly directory: string;
  /**
   * - `first`: copies and compares all files while pods run.
   * - `final`: no pod runs, and everything that has changed since `first` is compared.
   * - `standby`: reads a capture if a pause is allowed. Otherwise passes are repeated a few times until no file changes.
   */
  readonly mode: 'first' | 'final' | 'standby';
  readonly sizeBytes: number;
  /** Of the claim. Servers of 0.2.0 omit it. */
  readonly namespace?: string;
  /** For `standby`: the containers may be paused this long for the capture. */
  readonly pauseSeconds?: number;
  /** For `standby`: the volumes that the capture includes. */
  readonly refresh?: GroupRefresh;
  /** For `standby`: the directory of the complete copy on the same node. */
  readonly basis?: string;
}

export interface RemovalTask extends KnownCopies {
  readonly kind: 'remove';
  readonly directory: string;
  readonly wasValid: boolean;
}

/** For as long as it is assigned, the node stops the claim's pods after `seconds` without contact to the servers. */
export interface FenceTask {
  readonly kind: 'fence';
  readonly directory: string;
  /** `namespace/name`. */
  readonly claim: string;
  readonly seconds: number;
}

/** Its result has the field `fault` if pods cannot use the volume on this node. */
export interface CheckTask {
  readonly kind: 'check';
  readonly directory: string;
  /** The directory has to be a complete standby copy from this time. */
  readonly asOfMs?: number;
  /** Asks instead for `copies`: the `taskId` and `result` of each of these directories that is a complete copy, by name. */
  readonly inventory?: readonly string[];
}

/** Stops the claim's pods, also without the container engine. It is done when none of their processes is left. */
export interface ReleaseTask {
  readonly kind: 'release';
  readonly directory: string;
  /** `namespace/name`. */
  readonly claim: string;
}

export type VolumeTask = CopyTask | RemovalTask | FenceTask | CheckTask | ReleaseTask;

export interface AssignedVolumeTask {
  readonly id: string;
  readonly nodeName: string;
  readonly task: VolumeTask;
}

/** What nodes have to do for a volume now. */
export function volumeTasks(volume: PersistentVolume): readonly AssignedVolumeTask[] {
  const { move, obsolete = [], standby } = copyStateOf(volume);
  const tasks: AssignedVolumeTask[] = obsolete.map((copy) => ({
    id: removalId(copy),
    nodeName: copy.nodeName,
    task: { kind: 'remove', directory: copy.directory, wasValid: copy.wasValid === true, knownMs: copy.knownMs },
  }));
  const copy = (
    attempt: CopyAttempt | undefined,
    to: CopyLocation,
    how: Pick<CopyTask, 'basis' | 'mode' | 'pauseSeconds'>,
  ) => {
    if (attempt === undefined || attempt.endedMs !== undefined) return;
    const sizeBytes = resourceAmount('storage', volume.spec?.capacity?.['storage'] ?? '0');
    const task = {
      kind: 'copy',
      volume: volume.metadata.name ?? '',
      directory: to.directory,
      sizeBytes,
      namespace: volume.spec?.claimRef?.namespace ?? '',
      ...how,
      ...(attempt.refresh && { refresh: attempt.refresh }),
    } as const;
    tasks.push({ id: attempt.id, nodeName: to.nodeName, task });
  };
  if (move !== undefined) copy(move.attempt, move.target, { mode: move.phase === 'Verifying' ? 'final' : 'first' });
  if (standby === undefined) return tasks;
  const { check, complete, fence, inventory, pauseSeconds, release, targetCheck } = standby;
  if (inventory && inventory.copies === undefined) {
    const task = { kind: 'check', directory: standby.spare, inventory: directoriesOf(standby) } as const;
    tasks.push({ id: inventory.id, nodeName: standby.nodeName, task });
  }
  if (complete && targetCheck && targetCheck.endedMs === undefined) {
    const { asOfMs, directory } = complete;
    tasks.push({ id: targetCheck.id, nodeName: standby.nodeName, task: { kind: 'check', directory, asOfMs } });
  }
  const known = standby.replacement === undefined && knownCopies(standby);
  const basis = standby.replacement === undefined && complete && { basis: complete.directory };
  copy(standby.attempt, refreshLocation(standby), {
    mode: 'standby',
    ...known,
    ...basis,
    ...(pauseSeconds && { pauseSeconds }),
  });
  const valid = localVolumeLocation(volume);
  if (valid === undefined) return tasks;
  const { directory, nodeName } = valid;
  const claim = `${volume.spec?.claimRef?.namespace}/${volume.spec?.claimRef?.name}`;
  if (fence) tasks.push({ id: fence.id, nodeName, task: { kind: 'fence', directory, claim, seconds: fence.seconds } });
  if (check && check.endedMs === undefined) tasks.push({ id: check.id, nodeName, task: { kind: 'check', directory } });
  if (release?.isConfirmed === false)
    tasks.push({ id: release.id, nodeName, task: { kind: 'release', directory, claim } });
  return tasks;
}

/** Records a node's reports. Undefined if nothing changes, as for tasks that were withdrawn or are another node's. */
export function withTaskReports<T extends PersistentVolume>(
  volume: T,
  nodeName: string,
  reports: ReadonlyMap<string, TaskReport>,
  nowMs: number,
): T | undefined {
  const own = volumeTasks(volume).filter((assigned) => assigned.nodeName === nodeName && reports.has(assigned.id));
  if (own.length === 0) return undefined;
  const reportOf = (id: string | undefined) => (own.some((each) => each.id === id) ? reports.get(id ?? '') : undefined);
  const before = copyStateOf(volume);
  const after = {
    move: before.move && {
      ...before.move,
      attempt: withReport(before.move.attempt, reportOf(before.move.attempt.id), nowMs),
    },
    obsolete: before.obsolete?.filter((copy) => reportOf(removalId(copy))?.state !== 'done'),
  };
  const standby = before.standby && withStandbyReports(before.standby, reportOf, nowMs);
  const isSame = JSON.stringify(after) === JSON.stringify({ move: before.move, obsolete: before.obsolete });
  return isSame && isSameStandby(standby, before.standby) ? undefined : withCopyState(volume, { ...after, standby });
}

function withStandbyReports(
  before: Standby,
  reportOf: (id: string | undefined) => TaskReport | undefined,
  nowMs: number,
): Standby {
  const { attempt, check, fence, inventory, release, targetCheck } = before;
  let standby = withChecks(before, {
    check: check && withCheckReport(check, reportOf(check.id), nowMs),
    targetCheck: targetCheck && withCheckReport(targetCheck, reportOf(targetCheck.id), nowMs),
  });
  const refresh = reportOf(attempt?.id);
  // Nobody waits for a refresh, so its progress is not worth a write.
  if (attempt && refresh && refresh.state !== 'running')
    standby = withAttempt(standby, withReport(attempt, refresh, nowMs));
  const found = reportOf(inventory?.id);
  if (inventory && found && found.state !== 'running')
    standby = withInventory(standby, { ...inventory, copies: foundCopies(standby, found) });
  if (release && reportOf(release.id)?.state === 'done')
    standby = withFailover(standby, { ...release, isConfirmed: true });
  return fence && reportOf(fence.id)?.state === 'done'
    ? { ...standby, fence: { ...fence, isConfirmed: true } }
    : standby;
}

function withReport(attempt: CopyAttempt, report: TaskReport | undefined, nowMs: number): CopyAttempt {
  if (report === undefined) return attempt;
  if (report.state === 'running') return { ...attempt, ...report.progress };
  if (report.state === 'failed') return { ...attempt, endedMs: nowMs, error: report.error };
  const { captureId, inconsistency, isConsistent } = isFields(report.result) ? report.result : {};
  return {
    ...attempt,
    endedMs: nowMs,
    isConsistent: isConsistent === true,
    ...(isText(captureId) && { captureId: captureId.slice(0, textLengthMax) }),
    ...(isText(inconsistency) && { inconsistency: inconsistency.slice(0, textLengthMax) }),
  };
}

function directoriesOf({ complete, spare }: Standby): readonly string[] {
  return complete === undefined ? [spare] : [spare, complete.directory];
}

/** A copy with a later time is ignored, because it could not be formatted. */
const startMsMax = 2 ** 47;

function foundCopies(standby: Standby, report: TaskReport): readonly FoundCopy[] {
  const { copies } = report.state === 'done' && isFields(report.result) ? report.result : {};
  return directoriesOf(standby).flatMap((directory) => {
    const copy = isFields(copies) && copies[directory];
    const { result, taskId } = isFields(copy) ? copy : {};
    const startedMs = isText(taskId) ? copyStartMs(taskId) : Number.NaN;
    if (!(startedMs < startMsMax)) return [];
    return { ...withReport({ id: directory, startedMs }, { state: 'done', result }, startedMs), directory };
  });
}

/** The ID of a copy task has its start time after the first hyphen. */
export function copyStartMs(taskId: string): number {
  return Number.parseInt(taskId.split('-')[1] ?? '', 36);
}

/** Longer texts in a node's result are cut off, because they are stored in an annotation. */
const textLengthMax = 1_000;

function withCheckReport(check: VolumeCheck, report: TaskReport | undefined, nowMs: number): VolumeCheck {
  if (report === undefined || report.state === 'running') return check;
  if (report.state === 'failed') return { ...check, endedMs: nowMs, error: report.error };
  const { fault } = isFields(report.result) ? report.result : {};
  return { ...check, endedMs: nowMs, ...(isText(fault) && { fault: fault.slice(0, textLengthMax) }) };
}

function removalId({ directory }: ObsoleteCopy): string {
  return `remove-${directory}`;
}

/** A directory in `<data-dir>/volumes`, as an agent lists it at `/volumes`. */
export interface VolumeDirectory {
  readonly directory: string;
  /** Absent if it could not be measured in time. */
  readonly usedBytes?: number;
  /** `namespace/name` of the claim that last used it. */
  readonly claim?: string;
  /** A copy that was interrupted or is being written. */
  readonly isIncomplete?: boolean;
  /** Its volume has switched to another directory. */
  readonly isAbandoned?: boolean;
  /** For deleted data, and data that a restore has replaced: when the node removes it. */
  readonly keptUntil?: string;
  /** When its volume was deleted. */
  readonly deletedAt?: string;
  /** The UID of the PersistentVolume whose latest data it has. */
  readonly volumeUid?: string;
}
