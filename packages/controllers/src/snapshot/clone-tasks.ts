import { type ApiObject, resources, type TaskSource } from '@berth/api';
import type { TaskReport } from '@berth/api/backup';
import {
  type CloneRecord,
  cloneRecordOf,
  type SnapshotTask,
  snapshotResources,
  withCloneRecord,
} from '@berth/api/volume-copy';

/** The tasks that create and remove snapshots, and that fill volumes from their data sources. */
export const cloneTaskSources: readonly TaskSource<ApiObject, SnapshotTask>[] = [
  snapshotResources.contents,
  resources.persistentVolumes.resource,
].map((resource) => ({
  kind: { resource },
  part: 'object',
  tasks(object) {
    const record = cloneRecordOf(object);
    return record === undefined || record.outcome !== undefined ? [] : [record];
  },
  withReports(object, _nodeName, reports, nowMs) {
    const record = cloneRecordOf(object);
    const report = record && reports.get(record.id);
    if (record === undefined || report === undefined || report.state === 'running') return undefined;
    return withCloneRecord(object, withReport(record, report, nowMs));
  },
}));

function withReport(
  record: CloneRecord,
  report: Exclude<TaskReport, { state: 'running' }>,
  nowMs: number,
): CloneRecord {
  if (report.state === 'done') {
    const { result } = report;
    const isTime = typeof result === 'number' && result > 0 && result <= nowMs;
    return { ...record, outcome: { state: 'done', takenAtMs: isTime ? Math.floor(result) : nowMs } };
  }
  return failedRecord(record, `node ${record.nodeName}: ${report.error}`, nowMs);
}

/** Also withdraws the task. */
export function failedRecord(record: CloneRecord, error: string, failedAtMs: number): CloneRecord {
  return { ...record, outcome: { state: 'failed', error, failedAtMs } };
}
