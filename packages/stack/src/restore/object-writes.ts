import {
  awaitedOwners,
  deepEqual,
  mergedOwners,
  restoreIncompleteAnnotation,
  seededUid,
  withOwnerUids,
} from '@berth/api';
import {
  annotationsOf,
  type ComparedObject,
  isSameIncarnation,
  kindOf,
  ownersOf,
  restoreOwnersAnnotation,
  withMetadata,
} from '@berth/api/backup';
import { ApiFailure } from '@berth/api/basics';
import { type ObjectSource, patchForRestore, writeRestoration } from '@berth/client';
import { objectPath, type RestoreWriter, type TargetRestoration, titleOf } from './restoration.ts';

export interface WriteOptions {
  readonly source: ObjectSource;
  /** Nothing more is written after the failure of such an object. */
  readonly isRequired?: (restoration: TargetRestoration) => boolean;
}

/** The state of one run. Its keys are past UIDs. */
interface Run extends Pick<RestoreWriter, 'client' | 'sha256'> {
  readonly source: ObjectSource | undefined;
  readonly seed: string;
  /** The present UIDs of the objects that exist. */
  readonly uids: Map<unknown, unknown>;
  /** The future UIDs of the owners to which written objects refer. */
  readonly seeded: Map<unknown, string>;
  /** The objects that have yet to be created, with their namespaces. */
  readonly missing: Map<unknown, string | undefined>;
}

export const resumptionNote = 'was created by an interrupted restore, and will be completed';

/** Whether a restore created `present` from `past`, and ended before the object had its owners, status or volume. */
export function isIncomplete(past: ComparedObject, present: ComparedObject): boolean {
  const original = annotationsOf(present)[restoreIncompleteAnnotation];
  return original !== undefined && original === past.metadata['uid'];
}

/**
 * Adds the objects that are not written themselves, but have outlived an owner that is created again. They get their
 * references first, because an operator ignores claims that its restored object does not own.
 */
export function withOrphans(
  restorations: readonly TargetRestoration[],
  found: readonly Pick<TargetRestoration, 'past' | 'present' | 'target'>[],
  report: (line: string) => void,
): TargetRestoration[] {
  const byUid = new Map(restorations.map((each) => [each.past.metadata['uid'], each]));
  const isCreated = ({ uid }: { readonly uid: string }): boolean =>
    byUid.has(uid) && byUid.get(uid)?.present === undefined;
  // A finished Job can expire as soon as it is restored, and would delete its claims.
  const adoptable = found.filter(
    ({ past }) => kindOf(past) !== 'PersistentVolumeClaim' || ownersOf(past).every(({ kind }) => kind !== 'Job'),
  );
  const orphans = adoptable.flatMap(({ past, present, target }) =>
    present && isSameIncarnation(past, present) && !byUid.has(past.metadata['uid']) && ownersOf(past).some(isCreated)
      ? [{ past, present, target, path: objectPath(target), desired: present, created: present }]
      : [],
  );
  for (const { target } of orphans) report(`${titleOf(target)} will belong to its restored owner again`);
  return [...orphans, ...restorations];
}

/**
 * Writes dependents before their owners, with references to the UIDs that the owners will get. `uids` maps past UIDs to
 * present ones, and is extended by what is created. Returns what could not be restored.
 */
export async function writeAll(
  { client, sha256, terminal, uuid }: RestoreWriter,
  restorations: readonly TargetRestoration[],
  uids: Map<unknown, unknown>,
  { isRequired, source }: WriteOptions,
): Promise<readonly string[]> {
  const failures: string[] = [];
  const attempt = async ({ target }: TargetRestoration, work: () => Promise<string | undefined>): Promise<void> => {
    const failure = await work().catch((error: unknown) => {
      if (error instanceof ApiFailure) return error.line;
      throw error;
    });
    if (failure !== undefined) failures.push(`${titleOf(target)}: ${failure}`);
  };
  const absent = restorations.filter(({ past }) => !uids.has(past.metadata['uid']));
  const run: Run = {
    client,
    source,
    sha256,
    seed: uuid(),
    uids,
    seeded: new Map(),
    missing: new Map(absent.map(({ past, target }) => [past.metadata['uid'], target.namespace])),
  };
  const blocked = new Map<unknown, string>();
  const incomplete = new Map<string, TargetRestoration>();
  for (const restoration of restorations) {
    const { past, path, present, target } = restoration;
    const { uid } = past.metadata;
    let isWritten = false;
    await attempt(restoration, async () => {
      const obstacle = blocked.get(uid);
      if (obstacle !== undefined) return obstacle;
      const { outcome, written } = await write(run, restoration);
      isWritten = true;
      uids.set(uid, written.metadata['uid']);
      run.missing.delete(uid);
      terminal.line(`${titleOf(target)} ${outcome}`);
      const failure = await restoration.complete?.(written);
      if (isIncomplete(past, written)) incomplete.set(path, restoration);
      return failure;
    });
    if (isRequired?.(restoration) === true && !uids.has(uid))
      return [...failures, 'the objects after it, which depend on it'];
    if (isWritten) continue;
    // Its controller would create an empty claim or a new password, unless it still has this object.
    const presentOwners = new Set<unknown>(present && ownersOf(present).map((owner) => owner.uid));
    for (const owner of ownersOf(past))
      if (!presentOwners.has(uids.get(owner.uid))) blocked.set(owner.uid, `it needs ${titleOf(target)}`);
  }
  for (const restoration of incomplete.values())
    await attempt(restoration, async () => void (await updateOwners(run, restoration, { hasMoreSteps: false })));
  return failures;
}

async function write(run: Run, restoration: TargetRestoration): ReturnType<typeof writeRestoration> {
  const { complete, created, desired, past, present } = restoration;
  if (created !== undefined)
    return { outcome: 'completed', written: await updateOwners(run, restoration, { hasMoreSteps: true }) };
  const hasMoreSteps = present === undefined ? complete !== undefined : isIncomplete(past, present);
  const { marks, ownerReferences, ownerUids } = ownership(run, past, desired, { hasMoreSteps });
  const annotations = Object.fromEntries(
    Object.entries({ ...annotationsOf(desired), ...marks }).filter(([, value]) => value !== null),
  );
  return await writeRestoration(
    run.client,
    {
      ...restoration,
      past: withOwnerUids(past, ownerUids),
      desired: withMetadata(desired, { annotations, ownerReferences }),
    },
    run.source,
    run.seeded.has(past.metadata['uid']) ? run.seed : undefined,
  );
}

/** Removes the marks once all owners exist. References change only after an interruption, or for an owner without a seeded UID. */
async function updateOwners(
  run: Run,
  { past, path }: TargetRestoration,
  steps: { readonly hasMoreSteps: boolean },
): Promise<ComparedObject> {
  const present = await run.client.json<ComparedObject>({ path });
  const { marks, ownerReferences } = ownership(run, past, present, steps);
  const changed = deepEqual(ownerReferences, ownersOf(present)) ? {} : { ownerReferences };
  return await patchForRestore(run.client, path, {
    metadata: { uid: run.uids.get(past.metadata['uid']), annotations: marks, ...changed },
  });
}

/**
 * The references that an object has at this point of the run; owners that it has gained stay. The marks, in which null
 * removes one, hold off the garbage collector, and let a second run tell the object from one that a user has created.
 */
function ownership(
  { missing, seed, seeded, sha256, source, uids }: Run,
  past: ComparedObject,
  object: ComparedObject,
  { hasMoreSteps }: { readonly hasMoreSteps: boolean },
) {
  const later = ownersOf(past).filter(({ uid }) => missing.has(uid));
  for (const owner of source === undefined ? [] : later) {
    const future = seededUid(owner, missing.get(owner.uid), seed, sha256);
    if (future !== undefined) seeded.set(owner.uid, future);
  }
  const ownerUids = new Map(ownersOf(past).map(({ uid }) => [uid, uids.get(uid) ?? seeded.get(uid)]));
  const restored = ownersOf(past).flatMap((owner) =>
    ownerUids.get(owner.uid) ? { ...owner, uid: String(ownerUids.get(owner.uid)) } : [],
  );
  const outdated = [...awaitedOwners(annotationsOf(object)), ...later.map(({ uid }) => uid)];
  const kept = ownersOf(object).filter(({ uid }) => !outdated.includes(uid));
  const marks = {
    [restoreIncompleteAnnotation]: hasMoreSteps || later.length > 0 ? past.metadata['uid'] : null,
    [restoreOwnersAnnotation]: later.flatMap(({ uid }) => seeded.get(uid) ?? []).join(',') || null,
  };
  return { marks, ownerUids, ownerReferences: mergedOwners(kept, restored) };
}
