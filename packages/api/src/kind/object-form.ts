import { type MergeType, mergeTypeOf } from '../apply/merge-type.ts';
import type { Fault } from '../errors/fault.ts';
import type { FaultList } from '../errors/fault-list.ts';
import { canonicalOrder } from '../schema/canonical-order.ts';
import { applyDefaults } from '../schema/defaulting.ts';
import { validateFields } from '../schema/field-validation.ts';
import { type WarningList, warnOfFields } from '../schema/field-warnings.ts';
import { checkImmutableFields } from '../schema/immutability.ts';
import type { Message } from '../schema/message.ts';
import type { OpenApiSchema, SchemaCollection } from '../schema/openapi-schema.ts';
import { type Decoded, structuralDecode } from '../schema/structural-decode.ts';

/**
 * How objects of a kind are read, completed, checked and written. Built-in kinds follow their message; custom resources follow the schema that
 * somebody brought along.
 */
export interface ObjectForm {
  /** Parses untrusted JSON into a fresh object. */
  decode(body: unknown): Decoded<object>;
  /** Fills in place what absent fields are given. Done twice, it changes nothing more. */
  applyDefaults(object: object): void;
  /** The rules of single fields and messages; `old` is what the object is to replace. */
  check(object: object, old: object | undefined, faults: FaultList): void;
  /** The same for metadata and status alone. */
  checkStatus(object: object, old: object, faults: FaultList): void;
  /** What of an applied object has another type than its fields, where `decode` lets that pass. */
  checkApplied?(object: object): AppliedFaults;
  warn(object: object, warnings: WarningList): void;
  /** A copy in the order of stored bytes: `kind`, `apiVersion`, `metadata` first. */
  ordered(object: object): object;
  /** What server-side apply knows of the fields. */
  readonly mergeType: MergeType;
  /** Adds the definition of the objects to a document and refers to it. */
  refer(schemas: SchemaCollection): { readonly name: string; readonly reference: OpenApiSchema };
}

export interface AppliedFaults {
  /** Sentences with the paths of fields that could not be merged. */
  readonly unmergeable: readonly string[];
  /** null where something is wanted. */
  readonly nulls: readonly Fault[];
}

/** The form of kinds whose fields are known beforehand. */
export function messageForm(message: Message<object>): ObjectForm {
  return {
    decode: (body) => structuralDecode(message, body),
    applyDefaults: (object) => applyDefaults(message, object),

    check(object, old, faults) {
      validateFields(message, object, faults);
      if (old !== undefined) checkImmutableFields(message, object, old, faults);
    },
    checkStatus(object, _old, faults) {
      for (const name of ['metadata', 'status']) {
        const type = message.fieldsByName.get(name)?.type;
        const value = (object as Readonly<Record<string, unknown>>)[name];
        if (type?.kind === 'message' && value !== undefined)
          faults.within(name, () => validateFields(type.message, value as object, faults));
      }
    },
    warn: (object, warnings) => warnOfFields(message, object, warnings),
    ordered: (object) => canonicalOrder(message, object),
    get mergeType() {
      return mergeTypeOf(message);
    },
    refer: (schemas) => schemas.define(message),
  };
}
