import { required } from '../../schema/field.ts';
import { flag, int64, json, list, text, textMap, texts, time } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkCustomMeta, checkObjectMeta } from './object-meta-validation.ts';

export interface OwnerReference {
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
  readonly apiVersion: string;
  readonly controller?: boolean;
  readonly blockOwnerDeletion?: boolean;
}

const ownerReference: Message<OwnerReference> = message({
  name: 'meta.v1.OwnerReference',
  description: 'A reference to an owner. An object is garbage-collected after its owners are deleted.',
  atomic: true,
  fields: {
    kind: required(text(1, 'Kind of the owner, e.g. ReplicaSet.')),
    name: required(text(3, 'Name of the owner.')),
    uid: required(text(4, 'UID of the owner, which distinguishes it from later objects with the same name.')),
    apiVersion: required(text(5, 'Group and version of the owner, e.g. apps/v1.')),
    controller: flag(6, 'Whether this owner is the managing controller. At most one owner can be.', {
      keepZero: true,
    }),
    blockOwnerDeletion: flag(7, 'Whether a foreground deletion of the owner waits until this object is gone.', {
      keepZero: true,
    }),
  },
});

export interface ManagedFieldsEntry {
  readonly manager?: string;
  readonly operation?: string;
  readonly apiVersion?: string;
  readonly time?: string;
  readonly fieldsType?: string;
  readonly fieldsV1?: Readonly<Record<string, unknown>>;
  readonly subresource?: string;
}

const managedFieldsEntry: Message<ManagedFieldsEntry> = message({
  name: 'meta.v1.ManagedFieldsEntry',
  description: 'The fields that one field manager has set by server-side apply or an update.',
  fields: {
    manager: text(1, 'Name of the manager, e.g. kubectl.'),
    operation: text(2, 'The operation that created the entry: Apply or Update.'),
    apiVersion: text(3, 'The API version that the field set refers to.'),
    time: time(4, 'When the entry last changed.'),
    fieldsType: text(6, 'Format of fieldsV1; FieldsV1 is the only one.'),
    fieldsV1: json(7, 'The set of fields, as nested keys.'),
    subresource: text(8, 'The subresource through which the fields were set. Empty for the main resource.'),
  },
});

export interface ObjectMeta {
  readonly name?: string;
  readonly generateName?: string;
  readonly namespace?: string;
  readonly selfLink?: string;
  readonly uid?: string;
  readonly resourceVersion?: string;
  readonly generation?: number;
  readonly creationTimestamp?: string;
  readonly deletionTimestamp?: string;
  readonly deletionGracePeriodSeconds?: Int64;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly ownerReferences?: readonly OwnerReference[];
  readonly finalizers?: readonly string[];
  readonly managedFields?: readonly ManagedFieldsEntry[];
}

export const objectMeta: Message<ObjectMeta> = message({
  name: 'meta.v1.ObjectMeta',
  description: 'The metadata that every stored object has.',
  fields: {
    name: text(1, 'The name of the object, unique for its kind within its namespace or the cluster. Immutable.'),
    generateName: text(2, 'If name is empty, the server generates one from this prefix and five random characters.'),
    namespace: text(3, 'The namespace of the object. Empty for cluster-scoped kinds. Immutable.'),
    selfLink: text(4, 'Deprecated and unused.'),
    uid: text(5, 'A unique identifier that is never reused. Set by the server.'),
    resourceVersion: text(
      6,
      'The revision of the last change, set by the server. A write that includes it fails if the object has changed since.',
    ),
    generation: int64(7, 'Incremented by the server on each change to the desired state.', { min: 0 }),
    creationTimestamp: time(8, 'CreationTimestamp is a timestamp that the server sets when it creates the object.'),
    deletionTimestamp: time(
      9,
      'Set by the server when deletion is requested. The object is removed after this time, once it has no finalizers.',
    ),
    deletionGracePeriodSeconds: int64(
      10,
      'The time that the object has to terminate gracefully. Set by the server with deletionTimestamp.',
      { keepZero: true },
    ),
    labels: textMap(11, 'Key-value pairs for organizing and selecting objects, e.g. app=web.'),
    annotations: textMap(12, 'Key-value pairs for tools and users. Selectors cannot match them.'),
    ownerReferences: list(
      13,
      'The owners of this object. It is garbage-collected when all of them have been deleted.',
      ownerReference,
      mergedBy('uid'),
    ),
    finalizers: texts(14, 'Keys that block deletion. Each is removed by its controller after cleanup.', {
      listType: 'set',
      mayRepeat: true,
      patchStrategy: 'merge',
    }),
    managedFields: list(17, 'Records which manager set which fields, for server-side apply.', managedFieldsEntry, {
      ...atomicList,
      // An empty list clears all managers.
      keepZero: true,
    }),
  },
  check: checkObjectMeta,
});

/** The metadata of custom resources and of objects embedded in them. */
export const customMeta: Message<ObjectMeta> = { ...objectMeta, check: checkCustomMeta };
