import type { FieldError } from '../errors/field-error.ts';
import { FieldErrorList } from '../errors/field-error-list.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import type { ApiObject } from './api-object.ts';
import type { Kind } from './kind.ts';
import { withCurrentDefaults } from './object-lifecycle.ts';

/** A validation that yields between its steps, so that the caller can do other work. It returns the errors. */
export type ValidationSteps = Generator<void, readonly FieldError[]>;

/** Validates a new object and returns all errors. */
export function* creationChecks<T extends ApiObject>(kind: Kind<T>, object: T): ValidationSteps {
  const errors = new FieldErrorList();
  checkNames(kind, object.metadata, errors);
  kind.form.check(object, undefined, errors);
  yield;
  if (errors.absentCount === 0) kind.checkCreate?.(object, errors);
  return errors.errors;
}

/** Validates an object that replaces `old`. Errors that `old` already has are dropped. */
export function* updateChecks<T extends ApiObject>(kind: Kind<T>, object: T, old: T): ValidationSteps {
  const errors = updateErrors(kind, object, old);
  yield;
  return ratcheted(kind, errors, object, old, (next, before) => updateErrors(kind, next, before));
}

function updateErrors<T extends ApiObject>(kind: Kind<T>, object: T, old: T): readonly FieldError[] {
  const errors = new FieldErrorList();
  checkMetadataUpdate(object.metadata, old.metadata, errors);
  errors.within('metadata', () => checkGenerateName(kind, object.metadata, errors));
  return [...errors.errors, ...contentErrors(kind, object, old)];
}

/** The errors of an object, except those of its name and identity. Without `old`, it is a new object. */
function contentErrors<T extends ApiObject>(kind: Kind<T>, object: T, old?: T): readonly FieldError[] {
  const errors = new FieldErrorList();
  kind.form.check(object, old, errors);
  if (errors.absentCount > 0) return errors.errors;
  if (old === undefined) kind.checkCreate?.(object, errors);
  else kind.checkUpdate?.(object, old, errors);
  return errors.errors;
}

/** Validates an object in a served version. The storage version checks the rest after the conversion. */
export function validateVersion<T extends ApiObject>(
  kind: Kind<T>,
  object: T,
  old: T | undefined,
): readonly FieldError[] {
  const errors = contentErrors(kind, object, old);
  return old === undefined
    ? errors
    : ratcheted(kind, errors, object, old, (next, before) => contentErrors(kind, next, before));
}

/**
 * Drops the errors that an object inherited from the template of its `owner`. A workload that an earlier version stored
 * must still get its pods.
 */
export function withoutInheritedErrors(
  errors: readonly FieldError[],
  kind: Kind,
  owner: ApiObject,
): readonly FieldError[] {
  const current = withCurrentDefaults(kind, owner);
  const keyOf = ({ path, body }: FieldError): string => `${path.slice(path.lastIndexOf('.'))}: ${body}`;
  const inherited = new Set(contentErrors(kind, current, current).map(keyOf));
  return errors.filter((error) => !inherited.has(keyOf(error)));
}

/**
 * Validation ratcheting. An earlier version may have stored what the rules now reject. Such an object must stay
 * writable, so an error is dropped if the stored object has it too, at any index of its list. Custom resources have
 * their own ratcheting.
 */
function ratcheted<T extends ApiObject>(
  kind: Kind<T>,
  errors: readonly FieldError[],
  object: T,
  old: T,
  check: (object: T, old: T) => readonly FieldError[],
): readonly FieldError[] {
  if (errors.length === 0 || kind.isCustom === true) return errors;
  const current = withCurrentDefaults(kind, old);
  const keyOf = ({ path, body }: FieldError): string => `${path.replace(/\[\d+\]/g, '[]')}: ${body}`;
  const inherited = Map.groupBy(check(current, current), keyOf);
  return check(object, current).filter((error) => inherited.get(keyOf(error))?.pop() === undefined);
}

export function validateCreate<T extends ApiObject>(kind: Kind<T>, object: T): readonly FieldError[] {
  return atOnce(creationChecks(kind, object));
}

export function validateUpdate<T extends ApiObject>(kind: Kind<T>, object: T, old: T): readonly FieldError[] {
  return atOnce(updateChecks(kind, object, old));
}

function atOnce(steps: ValidationSteps): readonly FieldError[] {
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
  }
}

/** Validates an update that leaves everything but the metadata as it is stored. */
export function validateMetadataUpdate<T extends ApiObject>(kind: Kind<T>, object: T, old: T): readonly FieldError[] {
  const errors = new FieldErrorList();
  checkMetadataUpdate(object.metadata, old.metadata, errors);
  errors.within('metadata', () => checkGenerateName(kind, object.metadata, errors));
  kind.form.checkStatus(object, old, errors);
  if (errors.absentCount === 0) kind.message.check?.(object, errors);
  return errors.errors;
}

/** Validates a write to a subresource that changes one part of the spec. */
export function validateSpecPart<T extends ApiObject>(
  kind: Kind<T>,
  part: string,
  object: T,
  old: T,
): readonly FieldError[] {
  const check = (next: T, before: T): readonly FieldError[] => {
    const errors = new FieldErrorList();
    checkMetadataUpdate(next.metadata, before.metadata, errors);
    kind.form.check(next, undefined, errors);
    return errors.errors;
  };
  const errors = new FieldErrorList();
  kind.specParts?.[part]?.checkUpdate(object, old, errors);
  return [...ratcheted(kind, check(object, old), object, old, check), ...errors.errors];
}

/**
 * Validates a write to `/status`, without revalidating the rest of the object. `server` means Berth's controllers and
 * agents.
 */
export function validateStatusUpdate<T extends ApiObject>(
  kind: Kind<T>,
  object: T,
  old: T,
  writer: 'client' | 'server' = 'client',
): readonly FieldError[] {
  const check = (next: T, before: T): readonly FieldError[] => {
    const errors = new FieldErrorList();
    checkMetadataUpdate(next.metadata, before.metadata, errors);
    kind.form.checkStatus(next, before, errors);
    kind.checkStatusUpdate?.(next, before, errors);
    if (writer === 'client') kind.checkClientStatus?.(next, before, errors);
    return errors.errors;
  };
  return ratcheted(kind, check(object, old), object, old, check);
}

function checkGenerateName(kind: Kind, { generateName }: ObjectMeta, errors: FieldErrorList): void {
  // A random suffix will be appended, so a trailing dash is allowed.
  if (generateName !== undefined)
    errors.invalidIf('generateName', generateName, kind.nameError(generateName.replace(/-$/, 'a')));
}

function checkNames(kind: Kind, metadata: ObjectMeta, errors: FieldErrorList): void {
  const { name = '', namespace } = metadata;
  errors.enter('metadata');
  if (name === '') errors.required('name', 'name or generateName is required');
  else {
    const error = kind.nameError(name);
    if (error !== undefined) errors.invalid('name', name, error);
  }
  checkGenerateName(kind, metadata, errors);
  if (kind.namespaced && namespace === undefined) errors.required('namespace');
  if (!kind.namespaced && namespace !== undefined) errors.forbidden('namespace', 'not allowed on this type');
  errors.leave();
}

const fixedMetadata = [
  'name',
  'namespace',
  'uid',
  'creationTimestamp',
  'deletionTimestamp',
  'deletionGracePeriodSeconds',
] as const satisfies readonly (keyof ObjectMeta)[];

function checkMetadataUpdate(next: ObjectMeta, old: ObjectMeta, errors: FieldErrorList): void {
  errors.enter('metadata');
  for (const field of fixedMetadata) {
    if (next[field] !== old[field]) errors.invalid(field, next[field] ?? '', 'field is immutable');
  }
  if (old.deletionTimestamp !== undefined) {
    const known = new Set(old.finalizers);
    const added = (next.finalizers ?? []).filter((finalizer) => !known.has(finalizer));
    if (added.length > 0) {
      const rule = `no new finalizers can be added if the object is being deleted, found new finalizers ${JSON.stringify(added)}`;
      errors.forbidden('finalizers', rule);
    }
  }
  errors.leave();
}
