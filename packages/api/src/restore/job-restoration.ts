import type { Job } from '../batch/v1/job.ts';
import type { ChangeRecord } from '../history/change-record.ts';
import { ApiFailure } from '../json-client.ts';
import { type ComparedObject, isSameIncarnation, specOf, withSpec } from './restorable-object.ts';
import type { Restoration } from './restoration.ts';
import { findObject, patchForRestore, type RestoreClient } from './restore-client.ts';

/**
 * A Job that finished before it was deleted is restored as finished, without running. It is created suspended and then
 * gets its old status, so it does not run even if the command is interrupted in between.
 */
export async function jobRestoration(client: RestoreClient, plain: Restoration): Promise<Restoration> {
  const { desired, past, path, present } = plain;
  if (present !== undefined && (isSameIncarnation(past, present) || jobResultOf(present) !== undefined)) return plain;
  const last = jobResultOf(past) === undefined ? await lastState(client, path, past) : past;
  const result = jobResultOf(last);
  if (result === undefined || (present !== undefined && specOf(present)['suspend'] !== true)) return plain;
  return {
    ...plain,
    desired: withSpec(desired, { suspend: true }),
    note: `the Job is restored as ${result} and does not run again`,
    async complete({ metadata: { uid } }) {
      try {
        await patchForRestore(client, `${path}/status`, { metadata: { uid }, status: last['status'] });
      } catch (error) {
        if (!(error instanceof ApiFailure) || error.code >= 500) throw error;
        return `the Job stays suspended, because it could not be marked as ${result}: ${error.message}`;
      }
      await patchForRestore(client, path, { metadata: { uid }, spec: { suspend: specOf(past)['suspend'] ?? false } });
      return undefined;
    },
  };
}

export function jobResultOf(job: ComparedObject): string | undefined {
  const { conditions = [] } = (job['status'] ?? {}) as NonNullable<Job['status']>;
  return conditions.find(({ status, type }) => status === 'True' && (type === 'Complete' || type === 'Failed'))?.type;
}

/** The Job just before its deletion. It may have finished after the chosen time. */
async function lastState(client: RestoreClient, path: string, past: ComparedObject): Promise<ComparedObject> {
  const query = { history: true, since: String(past.metadata['resourceVersion']), limit: 500 };
  const { items } = await client.json<{ readonly items: readonly ChangeRecord[] }>({ path, query });
  const deletion = items.findLast(({ type }) => type === 'deleted');
  const last = deletion && (await findObject(client.asOf(String(deletion.revision - 1)), path));
  return last !== undefined && isSameIncarnation(last, past) ? last : past;
}
