import type { ChangeRecord, Job } from '@berth/api';
import type { ComparedObject } from '../apply/object-difference.ts';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import { isSameIncarnation, specOf, withSpec } from './restorable-object.ts';
import { findObject, mergePatch, objectPath, type Restoration } from './restoration.ts';

/**
 * A Job that finished before it was deleted is restored as finished, without running. It is created suspended and then
 * gets its old status, so it does not run even if the command is interrupted in between.
 */
export async function jobRestoration(client: ApiClient, plain: Restoration): Promise<Restoration> {
  const { desired, past, present, target } = plain;
  const path = objectPath(target);
  if (present !== undefined && (isSameIncarnation(past, present) || resultOf(present) !== undefined)) return plain;
  const last = resultOf(past) === undefined ? await lastState(client, path, past) : past;
  const result = resultOf(last);
  if (result === undefined || (present !== undefined && specOf(present)['suspend'] !== true)) return plain;
  return {
    ...plain,
    desired: withSpec(desired, { suspend: true }),
    note: `the Job is restored as ${result} and does not run again (--rerun-jobs would run it)`,
    async complete({ metadata: { uid } }) {
      try {
        await mergePatch(client, `${path}/status`, { metadata: { uid }, status: last['status'] });
      } catch (error) {
        if (!(error instanceof ApiFailure) || error.code >= 500) throw error;
        return `the Job stays suspended, because it could not be marked as ${result}: ${error.message}`;
      }
      await mergePatch(client, path, { metadata: { uid }, spec: { suspend: specOf(past)['suspend'] ?? false } });
      return undefined;
    },
  };
}

export function resultOf(job: ComparedObject): string | undefined {
  const { conditions = [] } = (job['status'] ?? {}) as NonNullable<Job['status']>;
  return conditions.find(({ status, type }) => status === 'True' && (type === 'Complete' || type === 'Failed'))?.type;
}

/** The Job just before its deletion. It may have finished after the chosen time. */
async function lastState(client: ApiClient, path: string, past: ComparedObject): Promise<ComparedObject> {
  const query = { history: true, since: String(past.metadata['resourceVersion']), limit: 500 };
  const { items } = await client.json<{ readonly items: readonly ChangeRecord[] }>({ path, query });
  const deletion = items.findLast(({ type }) => type === 'deleted');
  const last = deletion && (await findObject(client.asOf(String(deletion.revision - 1)), path));
  return last !== undefined && isSameIncarnation(last, past) ? last : past;
}
