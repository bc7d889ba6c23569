import {
  applyObjectDefaults,
  type CustomResourceDefinition,
  decodeObject,
  type FieldError,
  type Kind,
  prepareForCreate,
  resources,
  validateCreate,
} from '@berth/api';

/** A definition as the server has it before validation. */
export function draftOf(sent: object): CustomResourceDefinition {
  const kind = resources.customResourceDefinitions;
  const { object } = decodeObject(kind, structuredClone(sent));
  applyObjectDefaults(kind, object);
  prepareForCreate(kind, object);
  return object as CustomResourceDefinition;
}

export function createErrorList(
  kind: Kind<CustomResourceDefinition>,
  definition: CustomResourceDefinition,
): readonly FieldError[] {
  return validateCreate(kind, definition);
}
