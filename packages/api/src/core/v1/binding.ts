import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { type Kind, kind } from '../../kind/kind.ts';
import { required } from '../../schema/field.ts';
import { nested } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkBinding } from './binding-validation.ts';
import { type ObjectReference, objectReference } from './object-reference.ts';

export interface Binding extends ApiObject {
  readonly target: ObjectReference;
}

export const bindingMessage: Message<Binding> = message({
  name: 'core.v1.Binding',
  description: 'Assigns a pod to a node through the binding subresource of the pod.',
  fields: {
    ...apiObjectFields,
    target: required(nested(2, 'The node to assign the pod to.', objectReference)),
  },
  check: checkBinding,
});

/** `POST …/bindings`, as discovery lists it. Nothing is stored. */
export const bindingResource: Kind<Binding> = kind({
  group: '',
  version: 'v1',
  kind: 'Binding',
  plural: 'bindings',
  singular: 'binding',
  namespaced: true,
  message: bindingMessage,
  verbs: ['create'],
  subresources: [],
  nameError: () => undefined,
  columns: [],
});
