import { conflictAttemptsMax, readableDependencies } from '@berth/api';
import {
  annotationsOf,
  type ComparedObject,
  desiredState,
  forCreation,
  kindOf,
  specOf,
  withMetadata,
  withSpec,
} from '@berth/api/backup';
import { ApiFailure, noneIfForbidden } from '@berth/api/basics';
import {
  atStepStart,
  canaryStateOf,
  hasAutoRollback,
  isAborted,
  isProven,
  marksOf,
  type RevisionedWorkload,
  requiredConfig,
  retainedName,
  revisionAnnotation,
  revisionNumber,
  revisionTemplate,
  type ServingRevisions,
  servingRevisions,
  type WorkloadRevision,
  withMarks,
  withWorkloadMarks,
  workloadMarksOf,
  workloadMarksPatch,
} from '@berth/api/rollout';
import type { Restoration } from './restoration.ts';
import { findObject, patchForRestore, type RestoreClient, restoreQuery } from './restore-client.ts';
import { mayCreate } from './restore-request.ts';

type Revision = ComparedObject & WorkloadRevision;
type Workload = ComparedObject & RevisionedWorkload;
type Roles = ServingRevisions<Revision>;

/** The history as of the restored moment, or the objects of a backup. */
export type PastObjects = RestoreClient | readonly object[];

const revisionKinds: ReadonlyMap<string, string> = new Map([
  ['Deployment', 'ReplicaSet'],
  ['StatefulSet', 'ControllerRevision'],
  ['DaemonSet', 'ControllerRevision'],
]);

/** Undefined for an object that has no revisions. */
export function stableRevisionIn(objects: readonly ComparedObject[], past: ComparedObject): ComparedObject | undefined {
  const kind = revisionKinds.get(kindOf(past));
  if (kind === undefined) return undefined;
  return servingRevisions(past as Workload, objects.filter((each) => kindOf(each) === kind) as Revision[]).stable;
}

/**
 * Adds the revisions of a workload whose spec does not say what served, or what was aborted. The workload is written with
 * a mark that makes its controller wait for them.
 */
export async function revisionRestoration(
  client: RestoreClient,
  plain: Restoration,
  source: PastObjects,
): Promise<Restoration> {
  const { desired, past, path, present } = plain;
  const kind = revisionKinds.get(kindOf(past));
  if (kind === undefined) return plain;
  const earlierNote = plain.note === undefined ? '' : `${plain.note}; `;
  const resource = `${kind.toLowerCase()}s`;
  const collection = path.replace(/[^/]+\/[^/]+$/, resource);
  const rolesIn = async (from: PastObjects, workload: ComparedObject): Promise<Roles> => {
    const revisions =
      'json' in from
        ? await from
            .json<{ readonly items: readonly Revision[] }>({ path: collection })
            .then(({ items }) => items, noneIfForbidden)
        : (from as readonly Revision[]).filter((each) => kindOf(each) === kind);
    return servingRevisions(workload as Workload, revisions);
  };
  const wasInterrupted = workloadMarksOf(desired).isRestoring;
  const unmarked = { ...plain, desired: withWorkloadMarks(desired, { isRestoring: false }) };
  const roles = await rolesIn(source, past);
  const { barred, current, stable } = roles;
  const isAsInSpec = stable === current && barred.length === 0;
  // Without pods, a revision would not be proven again, and the next one would have no steps and no rollback.
  const isIdle = specOf(past)['replicas'] === 0;
  // A new revision would wait for a Job that this one has passed, and that may be gone or have failed since.
  const isNew = present === undefined || wasInterrupted;
  const needsProof = stable !== undefined && isProven(stable) && (isIdle || (isNew && dependsOnJob(stable)));
  if (stable === undefined || (isAsInSpec && !needsProof)) return unmarked;
  const now = present && !wasInterrupted ? await rolesIn(client, present) : undefined;
  if (now !== undefined && summary(now) === summary(roles)) return unmarked;
  if (!(await mayCreate(client, { group: 'apps', resource, namespace: desired.metadata['namespace'] }))) {
    const wait = `${earlierNote}its pods wait until the Jobs that they depend on exist and are complete, because you may not create ${resource}`;
    if (stable === current) return { ...unmarked, ...(isNew && dependsOnJob(stable) && { note: wait }) };
    return {
      ...plain,
      note: `${earlierNote}it gets the template of revision ${revisionNumber(stable)}, which served at that time, because you may not create ${resource}`,
      desired: withSpec(unmarked.desired, { template: revisionTemplate(stable) }),
      complete: async (written) => void (await writeRetainedConfig(client, source, written, stable)),
    };
  }
  const note = `${earlierNote}revision ${revisionNumber(stable)} served at that time, and is restored with it`;
  return {
    ...plain,
    ...(stable !== current && { note }),
    desired: withWorkloadMarks(desired, { isRestoring: true }),
    async complete(written) {
      const denial = await writeRevisions(client, collection, written, roles).catch((error: unknown) => {
        if (error instanceof ApiFailure && error.code === 403) return error.message;
        throw error;
      });
      // Without its revisions, the workload would run the template that did not serve.
      const body = [{ op: 'replace', path: '/spec/template', value: revisionTemplate(stable) }];
      if (denial)
        await client.json({
          method: 'PATCH',
          path,
          query: restoreQuery,
          contentType: 'application/json-patch+json',
          body,
        });
      else await writeRetainedConfig(client, source, written, stable);
      await patchForRestore(client, path, { metadata: { annotations: workloadMarksPatch({ isRestoring: false }) } });
      if (isAsInSpec) return undefined;
      return denial && `it has the template that served, without its other revisions: ${denial}`;
    },
  };
}

/** The copies of deleted configuration went with their revision. Those that exist, or are forbidden, are skipped. */
async function writeRetainedConfig(
  client: RestoreClient,
  source: PastObjects,
  { metadata: { namespace } }: ComparedObject,
  revision: Revision,
): Promise<void> {
  for (const { kind, name: original = '' } of requiredConfig(revision)) {
    const [path, name] = [`/api/v1/namespaces/${namespace}/${kind.toLowerCase()}s`, retainedName(original)];
    const isCopy = (each: ComparedObject): boolean =>
      kindOf(each) === kind && each.metadata.name === name && each.metadata['namespace'] === namespace;
    try {
      const copy =
        'json' in source
          ? await findObject(source, `${path}/${name}`)
          : (source as readonly ComparedObject[]).find(isCopy);
      if (copy !== undefined) await client.json({ method: 'POST', path, query: restoreQuery, body: forCreation(copy) });
    } catch (error) {
      if (!(error instanceof ApiFailure && [403, 409].includes(error.code))) throw error;
    }
  }
}

function dependsOnJob(revision: Revision): boolean {
  return readableDependencies(revisionTemplate(revision)).some(({ kind }) => kind === 'Job');
}

function summary({ barred, current, stable }: Roles): string {
  return String([canaryStateOf(current)?.step, ...[stable, current, ...barred].map((each) => each?.metadata.name)]);
}

/** The stable and the current revision get the highest numbers, above those that the workload has gained since. */
async function writeRevisions(
  client: RestoreClient,
  collection: string,
  workload: ComparedObject,
  roles: Roles,
): Promise<undefined> {
  const {
    apiVersion,
    kind,
    metadata: { name, namespace, uid },
  } = workload;
  const ownerReferences = [{ apiVersion, kind, name, uid, controller: true, blockOwnerDeletion: true }];
  const { items } = await client.json<{ readonly items: readonly Revision[] }>({ path: collection });
  const owned = items.filter(({ metadata }) => metadata.ownerReferences?.some((owner) => owner.uid === uid));
  const { barred, current, stable } = roles;
  let number = Math.max(0, ...owned.map((each) => Number(revisionNumber(each))));
  for (const past of new Set([...barred.filter((each) => each !== current), stable, current])) {
    if (past === undefined) continue;
    number = Math.max(number + 1, Number(revisionNumber(past)));
    const path = `${collection}/${past.metadata.name}`;
    for (let attempt = 1; ; attempt++) {
      const present = (await findObject(client, path)) as Revision | undefined;
      const body = withMetadata(
        restoredRevision(past, present, roles, { number, isMonitored: hasAutoRollback(workload as Workload) }),
        { namespace, ownerReferences },
      );
      const request = present ? { method: 'PUT' as const, path } : { method: 'POST' as const, path: collection };
      try {
        await client.json({ ...request, query: { ...restoreQuery, restore: true }, body });
        break;
      } catch (error) {
        if (!(error instanceof ApiFailure && error.code === 409) || attempt === conflictAttemptsMax) throw error;
      }
    }
  }
}

/** An abort since the restored moment still holds. */
function restoredRevision(
  past: Revision,
  present: Revision | undefined,
  roles: Roles,
  { isMonitored, number }: { readonly isMonitored: boolean; readonly number: number },
): ComparedObject {
  const canary = past === roles.candidate && roles.hasOpenSteps ? canaryStateOf(past) : undefined;
  // A revision that was promoted since keeps its traffic until the stable one runs again.
  const isPromoted = present !== undefined && (isProven(present) || canaryStateOf(present)?.phase === 'done');
  const weight = isPromoted && specOf(present)['replicas'] !== 0 ? undefined : 0;
  const isStable = past === roles.stable;
  const annotations = annotationsOf(
    withMarks(past, {
      proof: isStable && isMonitored ? 'last' : isProven(past) ? 'superseded' : undefined,
      verdict: marksOf(isAborted(present) && !isStable ? present : past).verdict,
      canary: canary && { ...atStepStart(canary), weight },
      promoted: undefined,
      admission: undefined,
      unavailableSinceMs: undefined,
    }),
  );
  if ('revision' in past)
    return withMetadata({ ...(present ?? desiredState(past)), revision: number }, { annotations });
  // Without automatic rollback, only its replicas make a revision stable. Otherwise its controller scales it.
  const replicas =
    (present && specOf(present)['replicas']) || (isStable && !isMonitored ? specOf(past)['replicas'] : 0);
  const object = withSpec(present ?? desiredState(past), { replicas });
  return withMetadata(object, { annotations: { ...annotations, [revisionAnnotation]: String(number) } });
}
