import type { Fault } from '../errors/fault.ts';
import { FaultList } from '../errors/fault-list.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import type { ApiObject } from './api-object.ts';
import type { Kind } from './kind.ts';
import { withCurrentDefaults } from './object-lifecycle.ts';

/** A validation that yields between its steps, so that the caller can do other work. It returns the errors. */
export type ValidationSteps = Generator<void, readonly Fault[]>;

/** Validates a new object and returns all errors. */
export function* creationChecks<T extends ApiObject>(kind: Kind<T>, object: T): ValidationSteps {
  const faults = new FaultList();
  checkNames(kind, object.metadata, faults);
  kind.form.check(object, undefined, faults);
  yield;
  if (faults.absentCount === 0) kind.checkCreate?.(object, faults);
  return faults.faults;
}

/** Validates an object that replaces `old`. Errors that `old` already has are dropped. */
export function* updateChecks<T extends ApiObject>(kind: Kind<T>, object: T, old: T): ValidationSteps {
  const faults = updateErrors(kind, object, old);
  yield;
  return ratcheted(kind, faults, object, old, (next, before) => updateErrors(kind, next, before));
}

function updateErrors<T extends ApiObject>(kind: Kind<T>, object: T, old: T): readonly Fault[] {
  const faults = new FaultList();
  checkMetadataUpdate(object.metadata, old.metadata, faults);
  faults.within('metadata', () => checkGenerateName(kind, object.metadata, faults));
  return [...faults.faults, ...contentErrors(kind, object, old)];
}

/** The errors of an object, except those of its name and identity. Without `old`, it is a new object. */
function contentErrors<T extends ApiObject>(kind: Kind<T>, object: T, old?: T): readonly Fault[] {
  const faults = new FaultList();
  kind.form.check(object, old, faults);
  if (faults.absentCount > 0) return faults.faults;
  if (old === undefined) kind.checkCreate?.(object, faults);
  else kind.checkUpdate?.(object, old, faults);
  return faults.faults;
}

/** Validates an object in a served version. The storage version checks the rest after the conversion. */
export function validateVersion<T extends ApiObject>(kind: Kind<T>, object: T, old: T | undefined): readonly Fault[] {
  const faults = contentErrors(kind, object, old);
  return old === undefined
    ? faults
    : ratcheted(kind, faults, object, old, (next, before) => contentErrors(kind, next, before));
}

/**
 * Drops the errors that an object inherited from the template of its `owner`. A workload that an earlier version stored
 * must still get its pods.
 */
export function withoutFaultsOfOwner(faults: readonly Fault[], kind: Kind, owner: ApiObject): readonly Fault[] {
  const current = withCurrentDefaults(kind, owner);
  const keyOf = ({ path, body }: Fault): string => `${path.slice(path.lastIndexOf('.'))}: ${body}`;
  const inherited = new Set(contentErrors(kind, current, current).map(keyOf));
  return faults.filter((error) => !inherited.has(keyOf(error)));
}

/**
 * Validation ratcheting. An earlier version may have stored what the rules now reject. Such an object must stay
 * writable, so an error is dropped if the stored object has it too, at any index of its list. Custom resources have
 * their own ratcheting.
 */
function ratcheted<T extends ApiObject>(
  kind: Kind<T>,
  faults: readonly Fault[],
  object: T,
  old: T,
  check: (object: T, old: T) => readonly Fault[],
): readonly Fault[] {
  if (faults.length === 0 || kind.isCustom === true) return faults;
  const current = withCurrentDefaults(kind, old);
  const keyOf = ({ path, body }: Fault): string => `${path.replace(/\[\d+\]/g, '[]')}: ${body}`;
  const inherited = Map.groupBy(check(current, current), keyOf);
  return check(object, current).filter((error) => inherited.get(keyOf(error))?.pop() === undefined);
}

export function validateCreate<T extends ApiObject>(kind: Kind<T>, object: T): readonly Fault[] {
  return atOnce(creationChecks(kind, object));
}

export function validateUpdate<T extends ApiObject>(kind: Kind<T>, object: T, old: T): readonly Fault[] {
  return atOnce(updateChecks(kind, object, old));
}

function atOnce(steps: ValidationSteps): readonly Fault[] {
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
  }
}

/** Validates a write to a subresource that changes one part of the spec. */
export function validateSpecPart<T extends ApiObject>(
  kind: Kind<T>,
  part: string,
  object: T,
  old: T,
): readonly Fault[] {
  const check = (next: T, before: T): readonly Fault[] => {
    const faults = new FaultList();
    checkMetadataUpdate(next.metadata, before.metadata, faults);
    kind.form.check(next, undefined, faults);
    return faults.faults;
  };
  const faults = new FaultList();
  kind.specParts?.[part]?.checkUpdate(object, old, faults);
  return [...ratcheted(kind, check(object, old), object, old, check), ...faults.faults];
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
): readonly Fault[] {
  const check = (next: T, before: T): readonly Fault[] => {
    const faults = new FaultList();
    checkMetadataUpdate(next.metadata, before.metadata, faults);
    kind.form.checkStatus(next, before, faults);
    kind.checkStatusUpdate?.(next, before, faults);
    if (writer === 'client') kind.checkClientStatus?.(next, before, faults);
    return faults.faults;
  };
  return ratcheted(kind, check(object, old), object, old, check);
}

function checkGenerateName(kind: Kind, { generateName }: ObjectMeta, faults: FaultList): void {
  // A random suffix will be appended, so a trailing dash is allowed.
  if (generateName !== undefined)
    faults.invalidIf('generateName', generateName, kind.nameFault(generateName.replace(/-$/, 'a')));
}

function checkNames(kind: Kind, metadata: ObjectMeta, faults: FaultList): void {
  const { name = '', namespace } = metadata;
  faults.enter('metadata');
  if (name === '') faults.required('name', 'name or generateName is required');
  else {
    const error = kind.nameFault(name);
    if (error !== undefined) faults.invalid('name', name, error);
  }
  checkGenerateName(kind, metadata, faults);
  if (kind.namespaced && namespace === undefined) faults.required('namespace');
  if (!kind.namespaced && namespace !== undefined) faults.forbidden('namespace', 'not allowed on this type');
  faults.leave();
}

const fixedMetadata = [
  'name',
  'namespace',
  'uid',
  'creationTimestamp',
  'deletionTimestamp',
  'deletionGracePeriodSeconds',
] as const satisfies readonly (keyof ObjectMeta)[];

function checkMetadataUpdate(next: ObjectMeta, old: ObjectMeta, faults: FaultList): void {
  faults.enter('metadata');
  for (const field of fixedMetadata) {
    if (next[field] !== old[field]) faults.invalid(field, next[field] ?? '', 'field is immutable');
  }
  if (old.deletionTimestamp !== undefined) {
    const added = (next.finalizers ?? []).filter((finalizer) => !old.finalizers?.includes(finalizer));
    if (added.length > 0) {
      const rule = `no new finalizers can be added if the object is being deleted, found new finalizers ${JSON.stringify(added)}`;
      faults.forbidden('finalizers', rule);
    }
  }
  faults.leave();
}
