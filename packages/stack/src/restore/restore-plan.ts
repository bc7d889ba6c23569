// Compares the objects of a backup with those of a namespace. It changes nothing.
import type { PersistentVolumeClaim } from '@berth/api';
import {
  annotationsOf,
  type BackupContents,
  backupExcludeAnnotation,
  type ComparedObject,
  deletionAdvice,
  forCreation,
  isPinClaim,
  jobResultOf,
  kindOf,
  restoreErrorAnnotation,
  restoreFromAnnotation,
  specOf,
  withoutVolumeState,
  withSpec,
} from '@berth/api/backup';
import {
  claimRestoration,
  findObject,
  jobRestoration,
  mayCreate,
  plainRestoration,
  type Restoration,
  type RestoreClient,
  revisionRestoration,
} from '@berth/client';
import { isIncomplete, resumptionNote, withOrphans } from './object-writes.ts';
import { objectPath, type PastObject, type TargetRestoration, titleOf } from './restoration.ts';

/** What is restored into the namespace `into`. */
export interface RestoreContent extends Pick<BackupContents, 'failed' | 'sources'> {
  readonly into: string;
  /** The objects to write, in this order. */
  readonly objects: readonly PastObject[];
  /** All objects of the backup, also those that are not written, or only with their workloads. */
  readonly copied: readonly ComparedObject[];
  /** The name in the backup of the only claim that is restored. */
  readonly claim?: string | undefined;
  readonly replace?: boolean | undefined;
  /** The restore has created the namespace. */
  readonly isNew?: boolean;
}

export interface RestorePlan {
  readonly restorations: TargetRestoration[];
  /** The sources for the claims whose present data is replaced. One Restore lists them all. */
  readonly replaced: Map<TargetRestoration, string>;
  /** The claims that get data with their first volume. */
  readonly filled: TargetRestoration[];
  /** All objects of the backup, as they would be in the destination. */
  readonly saved: readonly ComparedObject[];
  readonly uids: Map<unknown, unknown>;
  readonly lines: string[];
}

/** The claims that get data. */
export function filledClaims({ filled, replaced }: RestorePlan): readonly string[] {
  return [...replaced.keys(), ...filled].map(({ target }) => target.name);
}

const limitResources: ReadonlyMap<string, string> = new Map([
  ['ResourceQuota', 'resourcequotas'],
  ['LimitRange', 'limitranges'],
]);

/** Whether the object is a limit that the user can read, but only an administrator can set. */
async function isForeignLimit(client: RestoreClient, object: ComparedObject, namespace: string): Promise<boolean> {
  const resource = limitResources.get(kindOf(object));
  return resource !== undefined && !(await mayCreate(client, { group: '', resource, namespace }));
}

export async function planRestore(client: RestoreClient, content: RestoreContent): Promise<RestorePlan> {
  const { claim, copied, failed, into, isNew, objects, replace, sources } = content;
  const saved = { failed, objects: copied };
  const result: RestorePlan = {
    restorations: [],
    replaced: new Map(),
    filled: [],
    saved: copied,
    uids: new Map(),
    lines: [],
  };
  const found: Pick<TargetRestoration, 'past' | 'present' | 'target'>[] = [];
  let kept = 0;
  for (const { past, target } of objects) {
    const title = titleOf(target);
    const path = objectPath(target);
    const present = await findObject(client, path);
    if ((present === undefined || replace) && (await isForeignLimit(client, past, into))) {
      result.lines.push(`Not restored: ${title}: only an administrator may write it`);
      continue;
    }
    const isClaim = kindOf(past) === 'PersistentVolumeClaim';
    const source = isClaim && Object.hasOwn(sources, claim ?? target.name) ? sources[claim ?? target.name] : undefined;
    if (present?.metadata['deletionTimestamp'] !== undefined)
      throw new Error(`nothing was changed, because ${title} ${deletionAdvice(present)}`);
    if (present !== undefined) result.uids.set(past.metadata['uid'], present.metadata['uid']);
    const creation = { past, path, present: undefined, desired: forCreation(past) };
    const isResumed = present !== undefined && isIncomplete(past, present);
    found.push({ past, present, target });
    if (present === undefined || replace) {
      // A namespace that this command has created has no data to keep.
      const plain = isNew && !present ? creation : await plainRestoration(client, { past, path, present });
      add(result, { ...(await planned(client, plain, source, saved)), target }, source);
    } else if (!isResumed) {
      if (claim !== undefined)
        throw new Error(
          `${title} exists: pass --replace to overwrite its data, or --as NAME to restore it under another name`,
        );
      if (source === undefined) kept += 1;
      else result.lines.push(`${title} exists and keeps its present data`);
    }
    if (!isResumed) continue;
    result.restorations.push({ ...(await planned(client, creation, source, saved)), target, created: present });
    result.lines.push(`${title} ${resumptionNote}`);
  }
  if (kept > 0) result.lines.push(`${kept} other objects exist and stay as they are`);
  const restorations = withOrphans(result.restorations, found, (line) => result.lines.push(line));
  return { ...result, restorations };
}

function add(result: RestorePlan, restoration: TargetRestoration, source: string | undefined): void {
  const { note, present, target } = restoration;
  const action = present === undefined ? 'created' : 'overwritten';
  result.lines.push(`${titleOf(target)} will be ${action}${note === undefined ? '' : `: ${note}`}`);
  if (source !== undefined && present !== undefined && specOf(present)['volumeName'] !== undefined) {
    result.replaced.set(restoration, source);
    return;
  }
  result.restorations.push(restoration);
  if (source !== undefined) result.filled.push(restoration);
}

async function planned(
  client: RestoreClient,
  plain: Restoration,
  source: string | undefined,
  { failed, objects }: Pick<BackupContents, 'failed'> & { readonly objects: readonly ComparedObject[] },
): Promise<Restoration> {
  const { desired, past, present } = plain;
  if (kindOf(past) === 'Job') return jobResultOf(past) === undefined ? plain : await jobRestoration(client, plain);
  if (kindOf(past) !== 'PersistentVolumeClaim') return await revisionRestoration(client, plain, objects);
  const pinNote = isPinClaim(past as unknown as PersistentVolumeClaim) ? 'it keeps a service on its node' : undefined;
  const hasFailed = Object.hasOwn(failed, past.metadata.name);
  const { [restoreErrorAnnotation]: _error, ...current } = annotationsOf(present ?? desired);
  const annotations = present === undefined ? withoutVolumeState(current) : current;
  const annotated = (object: ComparedObject, from: string | undefined): ComparedObject => ({
    ...object,
    metadata: {
      ...object.metadata,
      annotations: { ...annotations, ...(from === undefined ? {} : { [restoreFromAnnotation]: from }) },
    },
  });
  if (present !== undefined) {
    const note = pinNote ?? 'its present data will be replaced, and its pods will be restarted';
    return { ...plain, desired: annotated(present, source), ...(source === undefined ? {} : { note }) };
  }
  // A claim that still waited for an earlier restore must not start empty either.
  const from = source ?? annotationsOf(past)[restoreFromAnnotation];
  if (from === undefined && (hasFailed || annotations[backupExcludeAnnotation] === 'true')) {
    const start = specOf(past)['dataSourceRef'] === undefined ? 'starts empty' : 'is filled from its data source';
    const note = `it ${start}, because its data is not in the backup`;
    return { ...plain, desired: withSpec(annotated(desired, undefined), { volumeName: undefined }), note };
  }
  if (from === undefined) return await claimRestoration(client, { ...plain, desired: annotated(desired, undefined) });
  return {
    ...plain,
    desired: withSpec(annotated(desired, from), { volumeName: undefined }),
    note: pinNote ?? 'its data will be restored',
  };
}
