import {
  type ApiObject,
  applyObjectDefaults,
  decodeObject,
  fieldErrorText,
  type Kind,
  prepareForCreate,
  prepareForUpdate,
  validateCreate,
  validateUpdate,
} from '@berth/api';

/** A new object as the server would create it from a body. */
export function createdObject<T extends ApiObject>(kind: Kind<T>, body: object): T {
  const { object, problems } = decodeObject(kind, body);
  if (problems.length > 0) throw new Error(`the test object is invalid: ${problems.join(', ')}`);
  applyObjectDefaults(kind, object);
  prepareForCreate(kind, object);
  return object as T;
}

/** The validation errors of a new object, as strings. */
export function createErrors<T extends ApiObject>(kind: Kind<T>, body: object): readonly string[] {
  return validateCreate(kind, createdObject(kind, body)).map(fieldErrorText);
}

/** The object that an update would store, and its validation errors. */
export function updated<T extends ApiObject>(
  kind: Kind<T>,
  old: T,
  body: object,
): { object: T; errors: readonly string[] } {
  const { object } = decodeObject(kind, body);
  applyObjectDefaults(kind, object);
  prepareForUpdate(kind, object, old);
  const next = object as T;
  return { object: next, errors: validateUpdate(kind, next, old).map(fieldErrorText) };
}
