import {
  type ApiObject,
  badRequest,
  encodeObject,
  type FieldError,
  FieldErrorList,
  formatTime,
  invalid,
  type Kind,
  notFound,
  objectModified,
  preconditionFailed,
  prepareForUpdate,
  resources,
  type Stored,
  updateChecks,
  validateMetadataUpdate,
  validateSpecPart,
  validateStatusUpdate,
  withStatus,
} from '@berth/api';
import type { AdmissionRequest } from '../admission/admission-step.ts';
import type { ChangedPart, ObjectPatch, Outcome, WriteContext } from '../contract/registry.ts';
import type { ObjectName, StoredBytes, StoredObject } from '../contract/stored-object.ts';
import { decodeStored } from '../contract/stored-object.ts';
import {
  type ObjectDraft,
  rejectIfInvalid,
  reportWarnings,
  statusRestorer,
  writerOf,
} from '../transaction/object-draft.ts';
import { convertOne } from '../versions/convert-objects.ts';
import { storage } from '../versions/request-object.ts';
import type { SubresourceForm } from './admission-subject.ts';
import { changedDraft } from './changed-draft.ts';
import { DynamicAdmissionRun } from './dynamic-admission-run.ts';
import { type Decision, guardedWrite, putDecision, putDecisionInSteps } from './guarded-write.ts';
import { isUnchanged, updateManagedFields } from './managed-fields.ts';
import { rejectOversizedEarly, withObjectSize } from './object-size.ts';
import { keepStateAnnotations } from './state-annotations.ts';
import { groupResource, type WriteDependencies } from './write-dependencies.ts';

export interface ObjectChange<T extends ApiObject> {
  readonly kind: Kind<T>;
  readonly name: ObjectName;
  readonly part: ChangedPart;
  readonly context: WriteContext;
  /** The patch that `make` applies, if any. */
  readonly patch?: ObjectPatch;
  /** The subresource through which the whole object is changed, such as `scale`. */
  readonly through?: SubresourceForm & { readonly subresource: string };
  /**
   * Returns the updated object, or undefined for no change. Both are in the version of `kind`. May be called several
   * times.
   */
  make(current: Stored<T>): unknown;
}

/**
 * Replaces an object or its status with the result of `make`. Deletes the object when its last finalizer is removed.
 */
export function changeObject<T extends ApiObject>(
  dependencies: WriteDependencies,
  change: ObjectChange<T>,
): Promise<Outcome<T>> {
  const { name, part } = change;
  const kind = storage(change.kind);
  const dynamic = dynamicAdmissionOf(dependencies, change);
  return guardedWrite(dependencies, {
    kind,
    name,
    startFrom: 'stored',
    context: change.context,
    async decide(kv, additionalOps) {
      if (kv === undefined) throw notFound(groupResource(change.kind), name.name);
      if (kind.conversion !== undefined) await dependencies.steps.next(kv.value.length);
      // A custom resource may have been stored in an earlier version; the draft is in the current storage version.
      const before = decodeStored<T>(kind.conversion === undefined ? kv : await convertOne(kind, kv));
      const converted = change.kind === kind ? before : decodeStored<T>(await convertOne(change.kind, kv));
      const value = change.make(converted);
      if (value === undefined) return { kind: 'keep' };
      const isStatus = part === 'status' || part === 'status-and-labels';
      const context = withObjectSize(
        change.context,
        isStatus ? (value as StoredObject | null)?.['status'] : value,
        kv.value.length,
      );
      const bytes = context.sentBytes;
      await dependencies.steps.next(bytes);
      const draft = await changedDraft(change, value, converted);
      rejectOversizedEarly(draft, bytes);
      await dependencies.steps.next(bytes);
      checkPreconditions(kind, name, draft, before, context);
      keepStateAnnotations(draft, before, change);
      const operation = isStatus ? 'status' : part === 'resize' ? 'resize' : 'update';
      const request = { operation, kind, name, context, before, reader: additionalOps.reader, additionalOps } as const;
      await dependencies.admission.permit(request);
      const open = { ...dependencies, dynamic, stored: kv };
      if (part === 'object') return await changeWhole(open, request, draft, before);
      if (part === 'ephemeralcontainers' || part === 'resize')
        return await changeSpecPart(open, request, part, draft, before);
      return await changeStatus(open, request, part, draft, before);
    },
  });
}

/** The state that the phases of one attempt share. */
interface ChangeAttempt extends WriteDependencies {
  readonly dynamic: DynamicAdmissionRun;
  readonly stored: StoredBytes;
}

function dynamicAdmissionOf<T extends ApiObject>(
  { dynamicAdmission }: WriteDependencies,
  { context, kind, name, part, through }: ObjectChange<T>,
): DynamicAdmissionRun {
  const own = part === 'object' ? '' : part === 'status-and-labels' ? 'status' : part;
  const requested = { operation: 'UPDATE', kind: kind as Kind<ApiObject>, name, context } as const;
  return new DynamicAdmissionRun(
    dynamicAdmission,
    through === undefined
      ? { ...requested, subresource: own }
      : { ...requested, subresource: through.subresource, form: through },
  );
}

async function changeWhole(
  dependencies: ChangeAttempt,
  request: AdmissionRequest,
  sent: ObjectDraft,
  before: StoredObject,
): Promise<Decision> {
  const { admission, dynamic, stored } = dependencies;
  const { kind, additionalOps, context } = request;
  const restoreStatus = statusRestorer(sent, context);
  const prepare = (draft: ObjectDraft): void => {
    keepIdentity(draft, before);
    prepareForUpdate(kind, draft, before);
    restoreStatus(draft);
  };
  const complete = async (draft: ObjectDraft): Promise<ObjectDraft> => {
    await admission.complete(draft, request);
    return draft;
  };
  prepare(sent);
  updateManagedFields(dependencies, kind, sent, before, context);
  const draft = await dynamic.mutate(await complete(sent), stored, async (changed) => {
    prepare(changed);
    return await complete(changed);
  });
  await dependencies.steps.next(context.sentBytes);
  const isValid =
    draft['spec'] === before['spec'] &&
    kind === resources.pods &&
    validateMetadataUpdate(kind, draft, before).length === 0;
  if (!isValid)
    rejectIfInvalid(
      kind,
      draft,
      await dependencies.steps.through(updateChecks(kind, draft, before), context.sentBytes),
    );
  if (context.restore?.cancelsDeletion === true) {
    delete draft.metadata.deletionTimestamp;
    delete draft.metadata.deletionGracePeriodSeconds;
  }
  await dynamic.validate(draft, stored);
  if (isFinished(draft) && kind.deletion?.isHeld?.(draft) !== true) {
    await admission.release({ context, kind }, before, additionalOps);
    return { kind: 'delete', last: encodeObject(kind, draft) };
  }
  if (isUnchanged(draft, decodeStored(stored))) return { kind: 'keep' };
  await admission.admit(draft, request);
  await dependencies.steps.next(context.sentBytes);
  // A client that changes only labels or annotations gets no warnings about the spec.
  if (kind.specChanged === undefined || draft.metadata.generation !== before.metadata.generation)
    reportWarnings(kind, draft, context);
  return await putDecisionInSteps(dependencies, kind, draft, context);
}

async function changeSpecPart(
  dependencies: ChangeAttempt,
  request: AdmissionRequest,
  part: string,
  sent: ObjectDraft,
  before: StoredObject,
): Promise<Decision> {
  const { admission, dynamic, stored } = dependencies;
  const { kind, context } = request;
  const runBuiltInSteps = async (wanted: ObjectDraft): Promise<ObjectDraft> => {
    const merged = kind.specParts?.[part]?.merged(before, wanted) ?? before;
    const draft = { ...merged, metadata: { ...before.metadata } } as ObjectDraft;
    prepareForUpdate(kind, draft, before);
    await admission.complete(draft, request);
    return draft;
  };
  const draft = await dynamic.mutate(await runBuiltInSteps(sent), stored, runBuiltInSteps);
  if (isUnchanged(draft, decodeStored(stored))) return { kind: 'keep' };
  updateManagedFields(dependencies, kind, draft, before, context);
  rejectIfInvalid(kind, draft, validateSpecPart(kind, part, draft, before));
  await dynamic.validate(draft, stored);
  await admission.admit(draft, request);
  return putDecision(kind, draft);
}

async function changeStatus(
  dependencies: ChangeAttempt,
  request: AdmissionRequest,
  part: 'status' | 'status-and-labels',
  sent: ObjectDraft,
  before: StoredObject,
): Promise<Decision> {
  const { admission, dynamic, stored } = dependencies;
  const { kind, context } = request;
  const labelsAndAnnotations = part === 'status' || kind.isCustom === true ? 'kept' : 'taken';
  const runBuiltInSteps = async (wanted: ObjectDraft): Promise<ObjectDraft> => {
    const draft = withStatus<ApiObject>(before, wanted, { labelsAndAnnotations }) as ObjectDraft;
    if (kind.statusKeepsLabels === true) keepLabels(draft, before);
    const status = kind.completedStatus?.(draft, before, formatTime(dependencies.world.clock.wallMs()));
    if (status !== undefined) draft['status'] = status;
    await admission.complete(draft, request);
    return draft;
  };
  const draft = await dynamic.mutate(await runBuiltInSteps(sent), stored, runBuiltInSteps);
  if (part !== 'status') draft.metadata.managedFields = sent.metadata.managedFields ?? [];
  updateManagedFields(dependencies, kind, draft, before, context, 'status');
  if (isUnchanged(draft, decodeStored(stored))) return { kind: 'keep' };
  await dependencies.steps.next(context.sentBytes);
  rejectIfInvalid(kind, draft, validateStatusUpdate(kind, draft, before, writerOf(context)));
  await dynamic.validate(draft, stored);
  await admission.admit(draft, request);
  return await putDecisionInSteps(dependencies, kind, draft, context);
}

function keepLabels({ metadata }: ObjectDraft, { metadata: { labels } }: StoredObject): void {
  if (labels === undefined) delete metadata.labels;
  else metadata.labels = labels;
}

/** The name, namespace, UID and resourceVersion in the request must match the stored object. */
export function checkPreconditions(
  kind: Kind,
  { name, namespace }: ObjectName,
  { metadata }: ApiObject,
  before: StoredObject,
  { fieldValidation, isPatched }: Pick<WriteContext, 'fieldValidation' | 'isPatched'> = {},
): void {
  const resource = groupResource(kind);
  // Only the requests of clients have a mode of field validation.
  if (metadata.name === undefined && fieldValidation !== undefined)
    throw badRequest(`the name of the object (${name} based on URL) was undeterminable: name must be provided`);
  if ((metadata.name ?? name) !== name)
    throw badRequest(`the name of the object (${metadata.name}) does not match the name on the URL (${name})`);
  if (kind.namespaced && (metadata.namespace ?? namespace) !== namespace)
    throw badRequest(
      `the namespace of the object (${metadata.namespace}) does not match the namespace on the URL (${namespace})`,
    );
  if (metadata.uid !== undefined && metadata.uid !== before.metadata.uid) {
    if (isPatched === true) throw invalid(kind, name, fixedUid(metadata.uid));
    throw preconditionFailed(resource, name, 'UID', metadata.uid, before.metadata.uid);
  }
  const { resourceVersion = '0' } = metadata;
  if (resourceVersion !== '0' && resourceVersion !== before.metadata.resourceVersion)
    throw objectModified(resource, name);
}

/** In a patch, a different UID is an attempted change and not a precondition. */
function fixedUid(uid: string): readonly FieldError[] {
  const errors = new FieldErrorList(['metadata']);
  errors.invalid('uid', uid, 'field is immutable');
  return errors.errors;
}

/** Restores the metadata that a client may omit because the URL or the store provides it. */
function keepIdentity({ metadata }: ObjectDraft, { metadata: before }: StoredObject): void {
  metadata.name = before.name;
  if (before.namespace === undefined) delete metadata.namespace;
  else metadata.namespace = before.namespace;
  metadata.resourceVersion = before.resourceVersion;
  if (before.generateName !== undefined) metadata.generateName = before.generateName;
  delete metadata.selfLink;
}

/** Whether the object is marked for deletion and has neither a grace period nor finalizers left. */
function isFinished({ metadata }: ObjectDraft): boolean {
  return (
    metadata.deletionTimestamp !== undefined &&
    (metadata.deletionGracePeriodSeconds ?? 0) === 0 &&
    (metadata.finalizers?.length ?? 0) === 0
  );
}
