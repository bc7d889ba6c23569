import { type MergeType, mergeTypeOf } from '../apply/merge-type.ts';
import type { FieldError } from '../errors/field-error.ts';
import type { FieldErrorList } from '../errors/field-error-list.ts';
import { canonicalOrder } from '../schema/canonical-order.ts';
import { deepEqual } from '../schema/deep-equal.ts';
import { applyDefaults } from '../schema/defaulting.ts';
import { validateFields } from '../schema/field-validation.ts';
import { collectFieldWarnings, type WarningList } from '../schema/field-warnings.ts';
import { frozenCopy } from '../schema/frozen-copy.ts';
import { checkImmutableFields } from '../schema/immutability.ts';
import type { Message } from '../schema/message.ts';
import type { OpenApiSchema, SchemaCollection } from '../schema/openapi-schema.ts';
import { type Decoded, structuralDecode } from '../schema/structural-decode.ts';

/**
 * How objects of a kind are decoded, defaulted, validated and encoded. Built-in kinds follow their message; custom
 * resources follow the schema of their definition.
 */
export interface ObjectSchema {
  /** Parses untrusted JSON into a fresh object. */
  decode(body: unknown): Decoded<object>;
  /** Applies defaults in place. Idempotent. */
  applyDefaults(object: object): void;
  /** Validates fields and messages; `old` is the object being replaced. */
  check(object: object, old: object | undefined, errors: FieldErrorList): void;
  /** The same for metadata and status alone. */
  checkStatus(object: object, old: object, errors: FieldErrorList): void;
  /** Finds the type errors in an applied object that `decode` does not detect. */
  checkApplied?(object: object): ApplyTypeErrors;
  warn(object: object, warnings: WarningList): void;
  /** A copy in the order of stored bytes: `kind`, `apiVersion`, `metadata` first. */
  ordered(object: object): object;
  /** Like `ordered`, but frozen and sharing frozen parts. Undefined if only parsing the stored bytes gives that object. */
  frozen?(object: object): object | undefined;
  /** The merge type for server-side apply. */
  readonly mergeType: MergeType;
  /** Adds the kind's schema to an OpenAPI document and returns a reference to it. */
  refer(schemas: SchemaCollection): { readonly name: string; readonly reference: OpenApiSchema };
}

export interface ApplyTypeErrors {
  /** Messages with the paths of fields that cannot be merged. */
  readonly unmergeable: readonly string[];
  /** Nulls in fields that do not allow them. */
  readonly nulls: readonly FieldError[];
}

/** The implementation for built-in kinds. */
export function builtInSchema(message: Message<object>): ObjectSchema {
  return {
    decode: (body) => structuralDecode(message, body),
    applyDefaults: (object) => applyDefaults(message, object),

    check(object, old, errors) {
      validateFields(message, object, errors);
      if (old !== undefined) checkImmutableFields(message, object, old, errors);
    },
    checkStatus(object, old, errors) {
      for (const name of ['metadata', 'status']) {
        const type = message.fieldsByName.get(name)?.type;
        const value = (object as Readonly<Record<string, unknown>>)[name];
        // Ratcheting checks an object against itself, to find the errors that an unchanged part may keep.
        if (object !== old && deepEqual(value, (old as Readonly<Record<string, unknown>>)[name])) continue;
        if (type?.kind === 'message' && value !== undefined)
          errors.within(name, () => validateFields(type.message, value as object, errors));
      }
    },
    warn: (object, warnings) => collectFieldWarnings(message, object, warnings),
    ordered: (object) => canonicalOrder(message, object),
    frozen: (object) => frozenCopy(message, object),
    get mergeType() {
      return mergeTypeOf(message);
    },
    refer: (schemas) => schemas.define(message),
  };
}
