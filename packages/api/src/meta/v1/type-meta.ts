import { text } from '../../schema/field-builder.ts';
import type { FieldsOf } from '../../schema/message.ts';

export const kindText = 'The kind of the object, e.g. Pod. If omitted, it is inferred from the request URL.';
export const apiVersionText =
  'The API group and version, e.g. apps/v1. If omitted, it is inferred from the request URL.';

interface TypeMeta {
  readonly kind?: string;
  readonly apiVersion?: string;
}

/** The first fields of request bodies that are not stored objects, e.g. DeleteOptions. */
export const typeFields: FieldsOf<TypeMeta> = { kind: text(0, kindText), apiVersion: text(0, apiVersionText) };
