import type { FaultList } from '../../errors/fault-list.ts';
import type { Job } from './job.ts';
import { firstCommonIndex, type IndexRange, parseIndexRanges } from './job-indexes.ts';

/** A status must be one that a Job can reach from the stored one. Other controllers write it for Jobs with `managedBy`. */
export function checkJobStatus(job: Job, old: Job, faults: FaultList): void {
  faults.within('status', () => {
    checkCounts(job, faults);
    checkIndexLists(job, faults);
    checkOutcome(job, faults);
    checkProgress(job, old, faults);
  });
}

function has({ status }: Job, type: string): boolean {
  return status?.conditions?.some((found) => found.type === type && found.status === 'True') === true;
}

function checkCounts({ status = {} }: Job, faults: FaultList): void {
  const { active = 0, ready = 0, uncountedTerminatedPods } = status;
  if (status.ready !== undefined && ready > active)
    faults.invalid('ready', ready, 'cannot set more ready pods than active');
  const seen = new Set<string>();
  for (const field of ['succeeded', 'failed'] as const)
    for (const [index, uid] of (uncountedTerminatedPods?.[field] ?? []).entries()) {
      const place = `uncountedTerminatedPods.${field}[${index}]`;
      if (uid === '') faults.invalid(place, uid, 'must not be empty');
      else if (seen.has(uid) && field === 'failed') faults.duplicate(place, uid);
      if (field === 'succeeded') seen.add(uid);
    }
}

function checkIndexLists({ spec, status = {} }: Job, faults: FaultList): void {
  const { completedIndexes, failedIndexes } = status;
  if (completedIndexes !== undefined && spec.completionMode !== 'Indexed')
    faults.invalid('completedIndexes', completedIndexes, 'requires indexed completion mode');
  if (failedIndexes !== undefined && spec.backoffLimitPerIndex === undefined)
    faults.invalid('failedIndexes', failedIndexes, 'requires backoffLimitPerIndex');
  const read = (field: 'completedIndexes' | 'failedIndexes'): readonly IndexRange[] => {
    const ranges = parseIndexRanges(status[field] ?? '', spec.completions ?? Number.POSITIVE_INFINITY);
    if (typeof ranges !== 'string') return ranges;
    faults.invalid(field, status[field], ranges);
    return [];
  };
  const common = firstCommonIndex(read('completedIndexes'), read('failedIndexes'));
  if (common !== undefined)
    faults.invalid('failedIndexes', failedIndexes, `index ${common} is in completedIndexes too`);
}

function checkOutcome(job: Job, faults: FaultList): void {
  const { startTime, completionTime, uncountedTerminatedPods: { succeeded = [], failed = [] } = {} } = job.status ?? {};
  const [isComplete, isFailed] = [has(job, 'Complete'), has(job, 'Failed')];
  if ((isComplete || has(job, 'SuccessCriteriaMet')) && (isFailed || has(job, 'FailureTarget')))
    faults.unfit('conditions', 'cannot set conditions of both success and failure');
  for (const [final, before] of [
    ['Complete', 'SuccessCriteriaMet'],
    ['Failed', 'FailureTarget'],
  ] as const)
    if (has(job, final) && !has(job, before))
      faults.unfit('conditions', `cannot set ${final}=True without ${before}=True`);
  if (isComplete && completionTime === undefined) faults.required('completionTime', 'for a Job with Complete=True');
  if (!isComplete && completionTime !== undefined)
    faults.invalid('completionTime', completionTime, 'requires Complete=True');
  if (completionTime !== undefined && completionTime < (startTime ?? ''))
    faults.invalid('completionTime', completionTime, 'cannot be before startTime');
  if (!isComplete && !isFailed) return;
  const isEmptyAndSuspended = job.spec.suspend === true && job.spec.completions === 0;
  if (startTime === undefined && !isEmptyAndSuspended) faults.required('startTime', 'for a finished Job');
  for (const field of ['active', 'terminating'] as const)
    if ((job.status?.[field] ?? 0) > 0) faults.invalid(field, job.status?.[field], 'must be 0 for a finished Job');
  if (succeeded.length + failed.length > 0) faults.unfit('uncountedTerminatedPods', 'must be empty for a finished Job');
}

function checkProgress(job: Job, old: Job, faults: FaultList): void {
  const [{ spec, status = {} }, { status: before = {} }] = [job, old];
  for (const type of ['Complete', 'Failed', 'FailureTarget', 'SuccessCriteriaMet'])
    if (has(old, type) && !has(job, type))
      faults.unfit('conditions', `cannot disable the terminal ${type}=True condition`);
  // Scaling an indexed Job down drops indexes that had succeeded.
  const isElastic = spec.completionMode === 'Indexed' && spec.completions === spec.parallelism;
  for (const field of isElastic ? (['failed'] as const) : (['failed', 'succeeded'] as const))
    if ((status[field] ?? 0) < (before[field] ?? 0))
      faults.invalid(field, status[field] ?? 0, `cannot decrease the ${field} counter`);
  if (
    before.completionTime !== undefined &&
    status.completionTime !== undefined &&
    status.completionTime !== before.completionTime
  )
    faults.invalid('completionTime', status.completionTime, 'field is immutable');
  const wasSuspended = spec.suspend === true || has(old, 'Suspended');
  if (before.startTime !== undefined && status.startTime !== before.startTime && !wasSuspended)
    faults.invalid('startTime', status.startTime, 'may only change when the Job is suspended or resumed');
}
