import {
  ApiError,
  type ApiObject,
  applyConflict,
  applyObject,
  badRequest,
  decodeObject,
  deepEqual,
  formatTime,
  ignoredFields,
  invalid,
  type Kind,
  preconditionFailed,
  strictDecodingError,
  UnmergeableError,
} from '@berth/api';
import type { AppliedObject, ApplyPatch, ChangedPart, WriteContext } from '../contract/registry.ts';
import type { ObjectName, StoredObject } from '../contract/stored-object.ts';
import { autoscaledReplicas } from '../migrations/unrecorded-fields.ts';
import { changeObject } from './change-object.ts';
import { createObject } from './create-object.ts';
import { withDerivedManagers } from './derived-managers.ts';
import { groupResource, type WriteDependencies } from './write-dependencies.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Server-side apply: updates the object, or creates it if it does not exist. */
export async function applyToObject<T extends ApiObject>(
  dependencies: WriteDependencies,
  kind: Kind<T>,
  name: ObjectName,
  part: ChangedPart,
  patch: ApplyPatch,
  context: WriteContext,
): Promise<AppliedObject<T>> {
  const applied = checkedBody(kind, name, patch.value);
  const replicas = part === 'object' ? await autoscaledReplicas(dependencies.store, kind, name, applied) : undefined;
  const merge = (fields: Fields, current: StoredObject | undefined): unknown =>
    mergeApplied(dependencies, kind, part, { ...patch, value: fields }, current, replicas);
  for (;;) {
    try {
      const make = (current: ApiObject): unknown => merge(applied, current as StoredObject);
      const { written } = await changeObject(dependencies, { kind, name, part, context, make });
      return { written, isNew: false };
    } catch (error) {
      if (!isReason(error, 'NotFound') || part !== 'object') throw error;
    }
    await patch.permitCreation?.();
    const { uid, resourceVersion: _, ...metadata } = (applied['metadata'] ?? {}) as Fields;
    if (metadata['name'] === undefined) throw otherName(name.name, undefined);
    if (uid !== undefined) throw preconditionFailed(groupResource(kind), name.name, 'UID', String(uid), '');
    const value = merge({ ...applied, metadata }, undefined);
    try {
      return {
        written: await createObject(dependencies, { kind, namespace: name.namespace, value, context }),
        isNew: true,
      };
    } catch (error) {
      // Another client created it concurrently: retry as an update.
      if (!isReason(error, 'AlreadyExists')) throw error;
    }
  }
}

/** Unknown fields are always rejected, regardless of `fieldValidation`, because no manager could own them. */
function checkedBody(kind: Kind, { name }: ObjectName, value: unknown): Fields {
  const body = value as Fields;
  if (kind.isCustom === true && (body?.['kind'] ?? kind.kind) !== kind.kind)
    throw badRequest(`the kind of the object (${body['kind']}) does not match the one on the URL (${kind.kind})`);
  const { problems } = decodeObject(kind, value);
  if (kind.isCustom === true) checkCustomFields(kind, name, body);
  else if (problems.length > 0) throw strictDecodingError(kind, problems);
  const metadata = (body['metadata'] ?? {}) as Fields;
  for (const field of ['apiVersion', 'kind'])
    if ((body[field] ?? '') === '') throw badRequest(`an applied object must specify its ${field}`);
  if ((metadata['name'] ?? name) !== name) throw otherName(name, metadata['name']);
  if ((metadata['managedFields'] ?? undefined) !== undefined)
    throw badRequest('metadata.managedFields must be nil: the server manages this field');
  return body;
}

/** Uses the wording that Kubernetes clients match on. */
function checkCustomFields(kind: Kind, name: string, body: Fields): void {
  const undeclared = kind.form.decode(body).unknownFields.map((path) => `.${path}: field not declared in schema`);
  const { nulls, unmergeable } = kind.form.checkApplied?.(body) ?? { nulls: [], unmergeable: [] };
  const errors = [...unmergeable, ...undeclared];
  const object = `${name}; ${kind.apiVersion}, Kind=${kind.kind}`;
  if (errors.length > 0) throw badRequest(`failed to create typed patch object (${object}): ${errors.join(', ')}`);
  if (nulls.length > 0) throw invalid(kind, name, nulls);
}

/** Merges an apply request into the current object and updates its managedFields. Throws 409 on conflicts. */
export function mergeApplied(
  { world }: WriteDependencies,
  kind: Kind,
  part: ChangedPart | 'scale',
  { value, manager, force }: ApplyPatch,
  current: StoredObject | undefined,
  scaledTo?: number,
): unknown {
  const isStatus = part === 'status' || part === 'status-and-labels';
  const application = {
    type: kind.form.mergeType,
    apiVersion: kind.apiVersion,
    ignored: ignoredFields(kind, isStatus ? 'status' : 'object'),
    time: formatTime(world.clock.wallMs()),
    manager,
    subresource: part === 'object' ? '' : isStatus ? 'status' : part,
    force,
  };
  try {
    const derived = current && withDerivedManagers(kind, current, scaledTo);
    const outcome = applyObject(application, derived, value as Fields);
    if (outcome.kind === 'conflicts') throw applyConflict(outcome.conflicts);
    return derived !== current && deepEqual(outcome.object, derived) ? current : outcome.object;
  } catch (error) {
    if (error instanceof UnmergeableError) throw badRequest(`the object cannot be applied: ${error.message}`);
    throw error;
  }
}

function isReason(error: unknown, reason: ApiError['reason']): boolean {
  return error instanceof ApiError && error.reason === reason;
}

function otherName(name: string, found: unknown): ApiError {
  return badRequest(`an applied object must have the name on the URL (${name}), got ${JSON.stringify(found ?? '')}`);
}
