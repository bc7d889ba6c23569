import {
  type ApiObject,
  deepEqual,
  formatTime,
  type Int64,
  type Kind,
  notFound,
  preconditionFailed,
  secondsToMs,
} from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { DeleteRequest, Outcome, WriteContext } from '../contract/registry.ts';
import type { ObjectName, StoredObject } from '../contract/stored-object.ts';
import { decodeStored } from '../contract/stored-object.ts';
import { draftFrom, type ObjectDraft } from '../transaction/object-draft.ts';
import { convertOne } from '../versions/convert-objects.ts';
import { DynamicAdmissionRun } from './dynamic-admission-run.ts';
import { guardedWrite, putDecision } from './guarded-write.ts';
import { groupResource, type WriteDependencies } from './write-dependencies.ts';

/** Keeps the owner until the garbage collector has removed its dependents. */
const foregroundFinalizer = 'foregroundDeletion';
/** Keeps the owner until the garbage collector has removed the owner references from its dependents. */
const orphanFinalizer = 'orphan';

/**
 * Deletes an object immediately, or marks it for deletion if it has a grace period (pods), if finalizers or its kind
 * hold it, or if the propagation policy requires handling its dependents first.
 */
export function deleteObject<T extends ApiObject>(
  dependencies: WriteDependencies,
  typedKind: Kind<T>,
  name: ObjectName,
  request: DeleteRequest,
  context: WriteContext,
): Promise<Outcome<T>> {
  const kind: Kind = typedKind;
  const { admission, world } = dependencies;
  const dynamic = new DynamicAdmissionRun(dependencies.dynamicAdmission, {
    operation: 'DELETE',
    kind,
    subresource: '',
    name,
    context,
  });
  return guardedWrite(dependencies, {
    kind: typedKind,
    name,
    startFrom: 'stored',
    context,
    async decide(kv, additionalOps) {
      if (kv === undefined) throw notFound(groupResource(kind), name.name);
      const before = decodeStored(kv);
      checkPreconditions(kind, request, before);
      const admitted = {
        operation: 'delete',
        kind,
        name,
        context,
        before,
        reader: additionalOps.reader,
        additionalOps,
      } as const;
      await admission.permit(admitted);
      await dynamic.admitDeletion(kv);
      const graceSeconds = kind.deletion?.graceSeconds?.(before, request.gracePeriodSeconds) ?? 0;
      const finalizers = finalizersFor(before.metadata.finalizers ?? [], request);
      const draft = draftFrom(before);
      await admission.admit(draft, admitted);
      if (finalizers.length === 0) delete draft.metadata.finalizers;
      else draft.metadata.finalizers = [...finalizers];
      if (graceSeconds === 0 && finalizers.length === 0 && kind.deletion?.isHeld?.(draft) !== true) {
        await admission.release({ context, kind }, before, additionalOps);
        return { kind: 'delete' };
      }
      const nowMs = world.clock.wallMs();
      mark(kind, draft, before, graceSeconds, nowMs);
      if (before.metadata.deletionTimestamp === undefined)
        kind.deletion?.mark?.(draft, { disruption: request.disruption, now: formatTime(nowMs) });
      if (deepEqual(draft, before)) return { kind: 'keep' };
      if (before.apiVersion === kind.apiVersion) return putDecision(kind, draft);
      // The object was stored in an earlier version: write it in the current storage version.
      return putDecision(
        kind,
        decodeStored(await convertOne(kind, { ...kv, value: Buffer.from(JSON.stringify(draft)) })),
      );
    },
  });
}

/** A later request can shorten the grace period, but not extend it. */
function mark(
  { deletion }: Kind,
  { metadata }: ObjectDraft,
  before: StoredObject,
  graceSeconds: Int64,
  nowMs: number,
): void {
  const { deletionTimestamp, deletionGracePeriodSeconds: promised = 0, generation } = before.metadata;
  if (deletionTimestamp === undefined) {
    metadata.deletionTimestamp = formatTime(nowMs + secondsToMs(graceSeconds));
    metadata.deletionGracePeriodSeconds = graceSeconds;
    if (generation !== undefined && generation > 0 && deletion?.keepsGeneration !== true)
      metadata.generation = generation + 1;
    return;
  }
  if (graceSeconds >= promised) return;
  const markedMs = (parseTime(deletionTimestamp) ?? nowMs) - secondsToMs(promised);
  metadata.deletionTimestamp = formatTime(markedMs + secondsToMs(graceSeconds));
  metadata.deletionGracePeriodSeconds = graceSeconds;
}

/**
 * The propagation policy selects one of the garbage collector's two finalizers. Without a policy, they are unchanged.
 */
function finalizersFor(present: readonly string[], request: DeleteRequest): readonly string[] {
  const others = present.filter((finalizer) => finalizer !== foregroundFinalizer && finalizer !== orphanFinalizer);
  const propagation =
    request.propagation ?? (others.length === present.length ? request.defaultPropagation : undefined);
  if (propagation === undefined) return present;
  switch (propagation) {
    case 'Background':
      return others;
    case 'Foreground':
      return [...others, foregroundFinalizer];
    case 'Orphan':
      return [...others, orphanFinalizer];
    default:
      return propagation satisfies never;
  }
}

function checkPreconditions(kind: Kind, { preconditions }: DeleteRequest, { metadata }: StoredObject): void {
  if (preconditions === undefined) return;
  const { uid, resourceVersion } = preconditions;
  const resource = groupResource(kind);
  if (uid !== undefined && uid !== metadata.uid)
    throw preconditionFailed(resource, metadata.name, 'UID', uid, metadata.uid);
  if (resourceVersion !== undefined && resourceVersion !== metadata.resourceVersion)
    throw preconditionFailed(resource, metadata.name, 'ResourceVersion', resourceVersion, metadata.resourceVersion);
}
