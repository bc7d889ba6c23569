import { type ObjectMeta, objectMeta } from '../meta/v1/object-meta.ts';
import { apiVersionText, kindText } from '../meta/v1/type-meta.ts';
import { filled } from '../schema/field.ts';
import { nested, text } from '../schema/field-builder.ts';
import type { FieldsOf } from '../schema/message.ts';

/** The fields that all API objects have. */
export interface ApiObject {
  readonly kind: string;
  readonly apiVersion: string;
  readonly metadata: ObjectMeta;
}

/** The metadata that the server sets on every stored object. */
export interface StoredMeta extends ObjectMeta {
  readonly name: string;
  readonly uid: string;
  readonly resourceVersion: string;
  readonly creationTimestamp: string;
}

/** A stored object: it has a name, a UID, a resourceVersion and its defaults. */
export type Stored<K extends { readonly metadata: ObjectMeta }> = Omit<K, 'metadata'> & {
  readonly metadata: StoredMeta;
};

/** The first fields of every kind, in the order of stored bytes. */
export const apiObjectFields: FieldsOf<ApiObject> = {
  kind: filled(text(0, kindText)),
  apiVersion: filled(text(0, apiVersionText)),
  metadata: filled(nested(1, 'Standard object metadata, such as the name and labels.', objectMeta)),
};
