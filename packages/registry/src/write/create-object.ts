import {
  ApiError,
  type ApiObject,
  alreadyExists,
  badRequest,
  kinds as builtInKinds,
  creationChecks,
  creationWarnings,
  formatTime,
  generatedName,
  generateNameConflict,
  type Kind,
  nameSuffix,
  prepareForCreate,
  withoutInheritedErrors,
} from '@berth/api';
import type { WriteContext } from '../contract/registry.ts';
import type { Written } from '../contract/stored-object.ts';
import { decodeStored } from '../contract/stored-object.ts';
import { storageKey } from '../stored/resource-key.ts';
import {
  type ObjectDraft,
  rejectIfInvalid,
  reportWarnings,
  statusRestorer,
  writerOf,
} from '../transaction/object-draft.ts';
import { draftOf, storage } from '../versions/request-object.ts';
import { createSibling, mayHaveSiblings } from './create-sibling.ts';
import { DynamicAdmissionRun } from './dynamic-admission-run.ts';
import { guardedWrite, putDecisionInSteps } from './guarded-write.ts';
import { updateManagedFields } from './managed-fields.ts';
import { rejectOversizedEarly, withObjectSize } from './object-size.ts';
import { groupResource, type WriteDependencies } from './write-dependencies.ts';

/** The number of names that are tried for `generateName`. */
const generatedNamesMax = 8;

export interface Creation<T extends ApiObject = ApiObject> {
  readonly kind: Kind<T>;
  /** From the URL; undefined for cluster-scoped kinds. */
  readonly namespace: string | undefined;
  readonly value: unknown;
  readonly context: WriteContext;
}

export async function createObject<T extends ApiObject>(
  dependencies: WriteDependencies,
  requested: Creation<T>,
): Promise<Written<T>> {
  const creation = { ...requested, context: withObjectSize(requested.context, requested.value) };
  const { siblings } = creation.context;
  if (siblings === undefined || !mayHaveSiblings(dependencies, creation))
    return await createAlone(dependencies, creation);
  const copy = siblings.first && (await createSibling(dependencies, creation, siblings.first));
  if (copy !== undefined) return copy;
  const written = await createAlone(dependencies, creation);
  siblings.first = written.object();
  return written;
}

async function createAlone<T extends ApiObject>(
  dependencies: WriteDependencies,
  creation: Creation<T>,
): Promise<Written<T>> {
  const { kind, context } = creation;
  await dependencies.steps.next(context.sentBytes);
  let draft = await newDraft(dependencies, creation, context);
  const base = draft.metadata.generateName;
  if (draft.metadata.name !== undefined || base === undefined) return insert(dependencies, creation, draft);
  for (let attempt = 0; attempt < generatedNamesMax; attempt += 1) {
    // The previous attempt wrote its name and UID into the draft, and has already reported unknown fields.
    if (attempt > 0) draft = await newDraft(dependencies, creation, { ...context, fieldValidation: 'Ignore' });
    draft.metadata.name = generatedName(
      base,
      nameSuffix((below) => dependencies.world.random.integer(below)),
    );
    try {
      return await insert(dependencies, creation, draft);
    } catch (error) {
      if (!(error instanceof ApiError) || error.reason !== 'AlreadyExists') throw error;
    }
  }
  throw generateNameConflict(groupResource(kind), base);
}

async function newDraft(
  dependencies: WriteDependencies,
  creation: Creation,
  context: WriteContext,
): Promise<ObjectDraft> {
  const draft = await draftOf(creation.kind, creation.value, context);
  rejectOversizedEarly(draft, context.sentBytes);
  await dependencies.steps.next(context.sentBytes);
  place(creation, draft.metadata);
  draft.metadata.creationTimestamp = formatTime(dependencies.world.clock.wallMs());
  return draft;
}

/**
 * Rejects an invalid object. An object that a controller creates may keep the errors of its owner's stored template.
 */
async function validate(
  dependencies: WriteDependencies,
  kind: Kind,
  draft: ObjectDraft,
  context: WriteContext,
): Promise<void> {
  let errors = await dependencies.steps.through(creationChecks(kind, draft), context.sentBytes);
  const { namespace, ownerReferences } = draft.metadata;
  const owner =
    errors.length > 0 && writerOf(context) === 'server'
      ? ownerReferences?.find(({ controller }) => controller === true)
      : undefined;
  const ownerKind =
    owner && builtInKinds.find((each) => each.kind === owner.kind && each.apiVersion === owner.apiVersion);
  if (owner !== undefined && ownerKind !== undefined && namespace !== undefined) {
    const from = storageKey(ownerKind, { namespace, name: owner.name });
    const [stored] = (await dependencies.store.range({ from, consistency: { kind: 'linearizable' } })).kvs;
    if (stored !== undefined) errors = withoutInheritedErrors(errors, ownerKind, decodeStored(stored));
  }
  rejectIfInvalid(kind, draft, errors);
}

/** The namespace comes from the URL, and the body may repeat it. It is removed from cluster-scoped objects. */
function place({ kind, namespace }: Creation, metadata: ObjectDraft['metadata']): void {
  const sent = metadata.namespace ?? '';
  if (kind.namespaced && sent !== '' && sent !== namespace)
    throw badRequest(
      `the namespace of the provided object does not match the namespace sent on the request: ${sent} is not ${namespace}`,
    );
  if (!kind.namespaced) delete metadata.namespace;
  else if (namespace !== undefined) metadata.namespace = namespace;
}

async function insert<T extends ApiObject>(
  dependencies: WriteDependencies,
  creation: Creation<T>,
  draft: ObjectDraft,
): Promise<Written<T>> {
  const { namespace, context } = creation;
  const kind: Kind = storage(creation.kind);
  const { admission, world } = dependencies;
  const uid = context.restore?.uid ?? world.random.uuid();
  draft.metadata.uid = uid;
  const warnings = context.warn === undefined ? [] : creationWarnings(kind, draft);
  const restoreStatus = statusRestorer(draft, context);
  prepareForCreate(kind, draft);
  restoreStatus(draft);
  const name = { ...(namespace === undefined ? {} : { namespace }), name: draft.metadata.name ?? '' };
  // Validate early if the name cannot be a key, or if admission cannot change the object.
  const requested = { operation: 'CREATE', kind: creation.kind as Kind, subresource: '', name, context } as const;
  const dynamic = new DynamicAdmissionRun(dependencies.dynamicAdmission, requested);
  const isCompleted = dynamic.mutates || admission.completes(kind, 'create');
  if (!isCompleted || kind.nameError(name.name) !== undefined) await validate(dependencies, kind, draft, context);
  await dependencies.steps.next(context.sentBytes);
  const { written } = await guardedWrite(dependencies, {
    kind: storage(creation.kind),
    name,
    uid,
    startFrom: 'absent',
    context,
    async decide(current, additionalOps) {
      if (current !== undefined) throw alreadyExists(groupResource(kind), name.name);
      const request = {
        operation: 'create',
        kind,
        name,
        context,
        reader: additionalOps.reader,
        additionalOps,
      } as const;
      await admission.permit(request);
      // Copy the draft: this function runs again if the state turns out to be stale.
      const sent = { ...draft };
      updateManagedFields(dependencies, kind, sent, undefined, context);
      await admission.complete(sent, request);
      const object = await dynamic.mutate(sent, undefined, async (changed) => {
        prepareForCreate(kind, changed);
        restoreStatus(changed);
        await admission.complete(changed, request);
        return changed;
      });
      await dependencies.steps.next(context.sentBytes);
      if (isCompleted) await validate(dependencies, kind, object, context);
      await dynamic.validate(object, undefined);
      await admission.admit(object, request);
      // Checked last, as in Kubernetes: validation errors take precedence, and a dry run stores nothing.
      if (draft.metadata.resourceVersion !== undefined && context.dryRun !== true)
        throw badRequest('resourceVersion should not be set on objects to be created');
      return await putDecisionInSteps(dependencies, kind, object, context);
    },
  });
  await dependencies.steps.next(context.sentBytes);
  for (const text of warnings) context.warn?.(text);
  reportWarnings(kind, draft, context);
  return written;
}
