import type { Job } from '../batch/v1/job.ts';
import { checkJobStatus } from '../batch/v1/job-status-rules.ts';
import { FieldErrorList } from '../errors/field-error-list.ts';
import type { ComparedObject } from './restorable-object.ts';

/** Whether a restore may create this Job with its status. The creator of a Job decides its result anyway. */
export function hasRestorableResult(job: Job): boolean {
  const errors = new FieldErrorList();
  checkJobStatus(job, job, errors);
  return jobResultOf(job as unknown as ComparedObject) !== undefined && errors.errors.length === 0;
}

export function jobResultOf(job: ComparedObject): string | undefined {
  const { conditions = [] } = (job['status'] ?? {}) as NonNullable<Job['status']>;
  return conditions.find(({ status, type }) => status === 'True' && (type === 'Complete' || type === 'Failed'))?.type;
}
