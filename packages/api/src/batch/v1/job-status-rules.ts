import type { FieldErrorList } from '../../errors/field-error-list.ts';
import type { Job } from './job.ts';
import { firstCommonIndex, type IndexRange, parseIndexRanges } from './job-indexes.ts';

/** A status must be one that a Job can reach from the stored one. Other controllers write it for Jobs with `managedBy`. */
export function checkJobStatus(job: Job, old: Job, errors: FieldErrorList): void {
  errors.within('status', () => {
    checkCounts(job, errors);
    checkIndexLists(job, errors);
    checkOutcome(job, errors);
    checkProgress(job, old, errors);
  });
}

function has({ status }: Job, type: string): boolean {
  return status?.conditions?.some((found) => found.type === type && found.status === 'True') === true;
}

function checkCounts({ status = {} }: Job, errors: FieldErrorList): void {
  const { active = 0, ready = 0, uncountedTerminatedPods } = status;
  if (status.ready !== undefined && ready > active)
    errors.invalid('ready', ready, 'cannot set more ready pods than active');
  const seen = new Set<string>();
  for (const field of ['succeeded', 'failed'] as const)
    for (const [index, uid] of (uncountedTerminatedPods?.[field] ?? []).entries()) {
      const place = `uncountedTerminatedPods.${field}[${index}]`;
      if (uid === '') errors.invalid(place, uid, 'must not be empty');
      else if (seen.has(uid) && field === 'failed') errors.duplicate(place, uid);
      if (field === 'succeeded') seen.add(uid);
    }
}

function checkIndexLists({ spec, status = {} }: Job, errors: FieldErrorList): void {
  const { completedIndexes, failedIndexes } = status;
  if (completedIndexes !== undefined && spec.completionMode !== 'Indexed')
    errors.invalid('completedIndexes', completedIndexes, 'requires indexed completion mode');
  if (failedIndexes !== undefined && spec.backoffLimitPerIndex === undefined)
    errors.invalid('failedIndexes', failedIndexes, 'requires backoffLimitPerIndex');
  const read = (field: 'completedIndexes' | 'failedIndexes'): readonly IndexRange[] => {
    const ranges = parseIndexRanges(status[field] ?? '', spec.completions ?? Number.POSITIVE_INFINITY);
    if (typeof ranges !== 'string') return ranges;
    errors.invalid(field, status[field], ranges);
    return [];
  };
  const common = firstCommonIndex(read('completedIndexes'), read('failedIndexes'));
  if (common !== undefined)
    errors.invalid('failedIndexes', failedIndexes, `index ${common} is in completedIndexes too`);
}

function checkOutcome(job: Job, errors: FieldErrorList): void {
  const { startTime, completionTime, uncountedTerminatedPods: { succeeded = [], failed = [] } = {} } = job.status ?? {};
  const [isComplete, isFailed] = [has(job, 'Complete'), has(job, 'Failed')];
  if ((isComplete || has(job, 'SuccessCriteriaMet')) && (isFailed || has(job, 'FailureTarget')))
    errors.unfit('conditions', 'cannot set conditions of both success and failure');
  for (const [final, before] of [
    ['Complete', 'SuccessCriteriaMet'],
    ['Failed', 'FailureTarget'],
  ] as const)
    if (has(job, final) && !has(job, before))
      errors.unfit('conditions', `cannot set ${final}=True without ${before}=True`);
  if (isComplete && completionTime === undefined) errors.required('completionTime', 'for a Job with Complete=True');
  if (!isComplete && completionTime !== undefined)
    errors.invalid('completionTime', completionTime, 'requires Complete=True');
  if (completionTime !== undefined && completionTime < (startTime ?? ''))
    errors.invalid('completionTime', completionTime, 'cannot be before startTime');
  if (!isComplete && !isFailed) return;
  const isEmptyAndSuspended = job.spec.suspend === true && job.spec.completions === 0;
  if (startTime === undefined && !isEmptyAndSuspended) errors.required('startTime', 'for a finished Job');
  for (const field of ['active', 'terminating'] as const)
    if ((job.status?.[field] ?? 0) > 0) errors.invalid(field, job.status?.[field], 'must be 0 for a finished Job');
  if (succeeded.length + failed.length > 0) errors.unfit('uncountedTerminatedPods', 'must be empty for a finished Job');
}

function checkProgress(job: Job, old: Job, errors: FieldErrorList): void {
  const [{ spec, status = {} }, { status: before = {} }] = [job, old];
  for (const type of ['Complete', 'Failed', 'FailureTarget', 'SuccessCriteriaMet'])
    if (has(old, type) && !has(job, type))
      errors.unfit('conditions', `cannot disable the terminal ${type}=True condition`);
  // Scaling an indexed Job down drops indexes that had succeeded.
  const isElastic = spec.completionMode === 'Indexed' && spec.completions === spec.parallelism;
  for (const field of isElastic ? (['failed'] as const) : (['failed', 'succeeded'] as const))
    if ((status[field] ?? 0) < (before[field] ?? 0))
      errors.invalid(field, status[field] ?? 0, `cannot decrease the ${field} counter`);
  if (
    before.completionTime !== undefined &&
    status.completionTime !== undefined &&
    status.completionTime !== before.completionTime
  )
    errors.invalid('completionTime', status.completionTime, 'field is immutable');
  const wasSuspended = spec.suspend === true || has(old, 'Suspended');
  if (before.startTime !== undefined && status.startTime !== before.startTime && !wasSuspended)
    errors.invalid('startTime', status.startTime, 'may only change when the Job is suspended or resumed');
}
