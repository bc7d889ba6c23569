import type { TaskReport } from '../../berth/v1/task-report.ts';
import { isFields } from '../../core/v1/json-annotation.ts';
import type { PersistentVolume } from '../../core/v1/persistent-volume.ts';
import {
  type CopyAttempt,
  type CopyLocation,
  type ObsoleteCopy,
  volumeCopiesOf,
  withVolumeCopies,
} from '../../core/v1/volume-copies.ts';
import { resourceAmount } from '../../quantity/resource-amount.ts';
import type { Section } from '../../section/section.ts';
import { localVolumeLocation } from './local-volume.ts';

/** The section in which agents receive `VolumeTask`s by ID, and report `TaskReport`s. */
export const volumeTasksSection: Section<VolumeTask, Readonly<Record<string, TaskReport>>> = { name: 'volume-tasks' };

/** Brings `directory` up to date with the volume, which the node reads through a server. */
export interface CopyTask {
  readonly kind: 'copy';
  /** The name of the PersistentVolume. */
  readonly volume: string;
  readonly directory: string;
  /**
   * - `first`: one pass while pods run.
   * - `final`: no pod runs, and all checksums are compared.
   * - `standby`: passes are repeated a few times until no file changes.
   */
  readonly mode: 'first' | 'final' | 'standby';
  readonly sizeBytes: number;
  /** For `standby`: the containers may be paused this long for a last pass. */
  readonly pauseSeconds?: number;
}

export interface RemovalTask {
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

export type VolumeTask = CopyTask | RemovalTask | FenceTask;

export interface AssignedVolumeTask {
  readonly id: string;
  readonly nodeName: string;
  readonly task: VolumeTask;
}

/** What nodes have to do for a volume now. */
export function volumeTasks(volume: PersistentVolume): readonly AssignedVolumeTask[] {
  const { move, obsolete = [], standby } = volumeCopiesOf(volume);
  const tasks: AssignedVolumeTask[] = obsolete.map((copy) => ({
    id: removalId(copy),
    nodeName: copy.nodeName,
    task: { kind: 'remove', directory: copy.directory, wasValid: copy.wasValid === true },
  }));
  const copy = (attempt: CopyAttempt | undefined, to: CopyLocation, how: Pick<CopyTask, 'mode' | 'pauseSeconds'>) => {
    if (attempt === undefined || attempt.endedMs !== undefined) return;
    const sizeBytes = resourceAmount('storage', volume.spec?.capacity?.['storage'] ?? '0');
    const task = {
      kind: 'copy',
      volume: volume.metadata.name ?? '',
      directory: to.directory,
      sizeBytes,
      ...how,
    } as const;
    tasks.push({ id: attempt.id, nodeName: to.nodeName, task });
  };
  if (move !== undefined) copy(move.attempt, move.target, { mode: move.phase === 'Verifying' ? 'final' : 'first' });
  if (standby === undefined) return tasks;
  const { attempt, fence, nodeName, pauseSeconds, spare } = standby;
  copy(attempt, { nodeName, directory: spare }, { mode: 'standby', ...(pauseSeconds && { pauseSeconds }) });
  const valid = localVolumeLocation(volume);
  if (fence === undefined || valid === undefined) return tasks;
  const claim = `${volume.spec?.claimRef?.namespace}/${volume.spec?.claimRef?.name}`;
  const task = { kind: 'fence', directory: valid.directory, claim, seconds: fence.seconds } as const;
  return [...tasks, { id: fence.id, nodeName: valid.nodeName, task }];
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
  const before = volumeCopiesOf(volume);
  let { move, standby } = before;
  if (move !== undefined) move = { ...move, attempt: withReport(move.attempt, reportOf(move.attempt.id), nowMs) };
  const refresh = reportOf(standby?.attempt?.id);
  // Nobody waits for a refresh, so its progress is not worth a write.
  if (standby?.attempt !== undefined && refresh?.state !== 'running')
    standby = { ...standby, attempt: withReport(standby.attempt, refresh, nowMs) };
  if (standby?.fence !== undefined && reportOf(standby.fence.id)?.state === 'done')
    standby = { ...standby, fence: { ...standby.fence, isConfirmed: true } };
  const obsolete = before.obsolete?.filter((copy) => reportOf(removalId(copy))?.state !== 'done');
  const after = { move, standby, obsolete };
  return JSON.stringify(after) === JSON.stringify(before) ? undefined : withVolumeCopies(volume, after);
}

function withReport(attempt: CopyAttempt, report: TaskReport | undefined, nowMs: number): CopyAttempt {
  if (report === undefined) return attempt;
  if (report.state === 'running') return { ...attempt, ...report.progress };
  if (report.state === 'failed') return { ...attempt, endedMs: nowMs, error: report.error };
  return {
    ...attempt,
    endedMs: nowMs,
    isConsistent: isFields(report.result) && report.result['isConsistent'] === true,
  };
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
}
