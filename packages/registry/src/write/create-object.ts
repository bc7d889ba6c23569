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
  withoutFaultsOfOwner,
} from '@berth/api';
import type { WriteContext } from '../contract/registry.ts';
import { storageKey } from '../stored/resource-key.ts';
import { decodeStored } from '../contract/stored-object.ts';
import type { Written } from '../contract/stored-object.ts';
import { draftOf, storage } from '../versions/sent-object.ts';
import { noteOwners } from './field-owners.ts';
import { guardedWrite } from './guarded-write.ts';
import { Hearing } from './hearing.ts';
import { type ObjectDraft, refuse, tellWarnings, writerOf } from '../transaction/object-draft.ts';
import { storingInSteps } from './guarded-write.ts';
import { refuseOvergrown } from './object-size.ts';
import { groupResource, type WriteParts } from './write-parts.ts';

/** The number of names that are tried for `generateName`. */
const generatedNamesMax = 8;

export interface Creation<T extends ApiObject = ApiObject> {
  readonly kind: Kind<T>;
  /** From the URL; undefined for cluster-scoped kinds. */
  readonly namespace: string | undefined;
  readonly value: unknown;
  readonly context: WriteContext;
}

export async function createObject<T extends ApiObject>(parts: WriteParts, creation: Creation<T>): Promise<Written<T>> {
  const { kind, context } = creation;
  await parts.steps.next(context.sentBytes);
  let draft = await newDraft(parts, creation, context);
  const base = draft.metadata.generateName;
  if (draft.metadata.name !== undefined || base === undefined) return insert(parts, creation, draft);
  for (let attempt = 0; attempt < generatedNamesMax; attempt += 1) {
    // The previous attempt wrote its name and UID into the draft, and has already reported unknown fields.
    if (attempt > 0) draft = await newDraft(parts, creation, { ...context, fieldValidation: 'Ignore' });
    draft.metadata.name = generatedName(
      base,
      nameSuffix((below) => parts.world.random.integer(below)),
    );
    try {
      return await insert(parts, creation, draft);
    } catch (error) {
      if (!(error instanceof ApiError) || error.reason !== 'AlreadyExists') throw error;
    }
  }
  throw generateNameConflict(groupResource(kind), base);
}

async function newDraft(parts: WriteParts, creation: Creation, context: WriteContext): Promise<ObjectDraft> {
  const draft = await draftOf(creation.kind, creation.value, context);
  refuseOvergrown(draft, context.sentBytes);
  await parts.steps.next(context.sentBytes);
  place(creation, draft.metadata);
  draft.metadata.creationTimestamp = formatTime(parts.world.clock.wallMs());
  return draft;
}

/**
 * Rejects an invalid object. An object that a controller creates may keep the errors of its owner's stored template.
 */
async function validate(parts: WriteParts, kind: Kind, draft: ObjectDraft, context: WriteContext): Promise<void> {
  let faults = await parts.steps.through(creationChecks(kind, draft), context.sentBytes);
  const { namespace, ownerReferences } = draft.metadata;
  const owner =
    faults.length > 0 && writerOf(context) === 'server'
      ? ownerReferences?.find(({ controller }) => controller === true)
      : undefined;
  const ownerKind =
    owner && builtInKinds.find((each) => each.kind === owner.kind && each.apiVersion === owner.apiVersion);
  if (owner !== undefined && ownerKind !== undefined && namespace !== undefined) {
    const from = storageKey(ownerKind, { namespace, name: owner.name });
    const [stored] = (await parts.store.range({ from, consistency: { kind: 'linearizable' } })).kvs;
    if (stored !== undefined) faults = withoutFaultsOfOwner(faults, ownerKind, decodeStored(stored));
  }
  refuse(kind, draft, faults);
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
  parts: WriteParts,
  creation: Creation<T>,
  draft: ObjectDraft,
): Promise<Written<T>> {
  const { namespace, context } = creation;
  const kind: Kind = storage(creation.kind);
  const { admission, world } = parts;
  const uid = world.random.uuid();
  draft.metadata.uid = uid;
  const warnings = context.warn === undefined ? [] : creationWarnings(kind, draft);
  prepareForCreate(kind, draft);
  const name = { ...(namespace === undefined ? {} : { namespace }), name: draft.metadata.name ?? '' };
  // Validate early if the name cannot be a key, or if admission cannot change the object.
  const asked = { operation: 'CREATE', kind: creation.kind as Kind, subresource: '', name, context } as const;
  const hearing = new Hearing(parts.dynamicAdmission, asked);
  const isCompleted = hearing.mutates || admission.completes(kind, 'create');
  if (!isCompleted || kind.nameFault(name.name) !== undefined) await validate(parts, kind, draft, context);
  await parts.steps.next(context.sentBytes);
  const { written } = await guardedWrite(parts, {
    kind: storage(creation.kind),
    name,
    uid,
    startFrom: 'absent',
    context,
    async decide(current, companions) {
      if (current !== undefined) throw alreadyExists(groupResource(kind), name.name);
      const request = { operation: 'create', kind, name, context, reader: companions.reader, companions } as const;
      await admission.permit(request);
      // Copy the draft: this function runs again if the state turns out to be stale.
      const sent = { ...draft };
      noteOwners(parts, kind, sent, undefined, context);
      await admission.complete(sent, request);
      const object = await hearing.mutate(sent, undefined, async (changed) => {
        prepareForCreate(kind, changed);
        await admission.complete(changed, request);
        return changed;
      });
      await parts.steps.next(context.sentBytes);
      if (isCompleted) await validate(parts, kind, object, context);
      await hearing.validate(object, undefined);
      await admission.admit(object, request);
      // Checked last, as in Kubernetes: validation errors take precedence, and a dry run stores nothing.
      if (draft.metadata.resourceVersion !== undefined && context.dryRun !== true)
        throw badRequest('resourceVersion should not be set on objects to be created');
      return await storingInSteps(parts, kind, object, context);
    },
  });
  await parts.steps.next(context.sentBytes);
  for (const text of warnings) context.warn?.(text);
  tellWarnings(kind, draft, context);
  return written;
}
