import {
  ApiError,
  type ApiObject,
  applyObjectDefaults,
  decodeObject,
  fieldErrorText,
  kindOfObject,
  prepareForCreate,
  validateCreate,
} from '@berth/api';

/**
 * The validation errors that the API would return for an object, so that they can be reported before anything is sent.
 */
export function objectErrors(object: ApiObject): readonly string[] {
  const kind = kindOfObject(object.apiVersion, object.kind);
  if (kind === undefined) return [`unknown kind ${object.kind}`];
  try {
    const { object: decoded, problems } = decodeObject(kind, structuredClone(object));
    applyObjectDefaults(kind, decoded);
    prepareForCreate(kind, decoded);
    return [...problems, ...validateCreate(kind, decoded).map(fieldErrorText)];
  } catch (error) {
    if (error instanceof ApiError) return [error.message];
    throw error;
  }
}
