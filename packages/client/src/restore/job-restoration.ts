import { type ChangeRecord, checkJobUpdate, deepEqual, FieldErrorList, type Job } from '@berth/api';
import {
  type ComparedObject,
  forCreation,
  forUpdate,
  isSameIncarnation,
  jobResultOf,
  specOf,
  withSpec,
} from '@berth/api/backup';
import { ApiFailure } from '@berth/api/basics';
import type { Restoration } from './restoration.ts';
import { findObject, patchForRestore, type RestoreClient } from './restore-client.ts';

/**
 * A Job that finished before it was deleted is restored as finished, without running. It is created suspended, because
 * a server of 0.2.0 takes its status only in a second write.
 */
export async function jobRestoration(client: RestoreClient, plain: Restoration): Promise<Restoration> {
  const { desired, past, path, present } = plain;
  if (present !== undefined && isOtherRun(past, present)) {
    const created = await jobRestoration(client, { path, past, present: undefined, desired: forCreation(past) });
    return { ...created, replaced: present, note: `its present run is deleted, and ${created.note}` };
  }
  if (present !== undefined && (isSameIncarnation(past, present) || jobResultOf(present) !== undefined)) return plain;
  const last = jobResultOf(past) === undefined ? await lastState(client, path, past) : past;
  const result = jobResultOf(last);
  if (result === undefined || (present !== undefined && specOf(present)['suspend'] !== true)) return plain;
  return {
    ...plain,
    desired: { ...withSpec(desired, { suspend: true }), status: last['status'] },
    note: `the Job is restored as ${result} and does not run again`,
    async complete(written) {
      const { uid } = written.metadata;
      try {
        if (jobResultOf(written) === undefined)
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

/** An update can change neither the result of a Job nor most of its spec. A suspended one is from an interrupted restore. */
function isOtherRun(past: ComparedObject, present: ComparedObject): boolean {
  if (jobResultOf(past) === undefined || isSameIncarnation(past, present)) return false;
  const podOf = (job: ComparedObject) => (job as unknown as Job).spec.template.spec;
  const result = jobResultOf(present) ?? (specOf(present)['suspend'] === true ? jobResultOf(past) : undefined);
  const refusals = new FieldErrorList();
  checkJobUpdate(forUpdate(past, present) as unknown as Job, present as unknown as Job, refusals);
  return refusals.errors.length > 0 || result !== jobResultOf(past) || !deepEqual(podOf(past), podOf(present));
}

/** The Job just before its deletion. It may have finished after the chosen time. */
async function lastState(client: RestoreClient, path: string, past: ComparedObject): Promise<ComparedObject> {
  const query = { history: true, since: String(past.metadata['resourceVersion']), limit: 500 };
  const { items } = await client.json<{ readonly items: readonly ChangeRecord[] }>({ path, query });
  const deletion = items.findLast(({ type }) => type === 'deleted');
  const last = deletion && (await findObject(client.asOf(String(deletion.revision - 1)), path));
  return last !== undefined && isSameIncarnation(last, past) ? last : past;
}
