import { text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';

export interface ObjectReference {
  readonly kind?: string;
  readonly namespace?: string;
  readonly name?: string;
  readonly uid?: string;
  readonly apiVersion?: string;
  readonly resourceVersion?: string;
  readonly fieldPath?: string;
}

export const objectReference: Message<ObjectReference> = message({
  name: 'core.v1.ObjectReference',
  description: 'A reference to another object, or to a part of it.',
  atomic: true,
  fields: {
    kind: text(1, 'Kind of the object.'),
    namespace: text(2, 'Namespace of the object; empty for cluster-scoped kinds.'),
    name: text(3, 'Name of the object.'),
    uid: text(4, 'UID of the object.'),
    apiVersion: text(5, 'Group and version of the object.'),
    resourceVersion: text(6, 'Resource version of the object.'),
    fieldPath: text(7, 'The referenced part of the object, e.g. spec.containers{web}.'),
  },
});

export interface LocalObjectReference {
  readonly name?: string;
}

export const localObjectReference: Message<LocalObjectReference> = message({
  name: 'core.v1.LocalObjectReference',
  description: 'A reference to an object in the same namespace.',
  atomic: true,
  fields: {
    name: text(1, 'Name of the object.'),
  },
});
