import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { required } from '../../schema/field.ts';
import { list, nested } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkPathSegment } from '../../text/name-format.ts';
import { bindingColumns } from './binding-columns.ts';
import { type RoleRef, roleRef, type Subject, subject } from './subject.ts';

export interface RoleBinding extends ApiObject {
  readonly subjects?: readonly Subject[];
  readonly roleRef: RoleRef;
}

const roleBindingMessage: Message<RoleBinding> = message({
  name: 'rbac.v1.RoleBinding',
  description: 'Grants a role to users, groups or service accounts within a namespace.',
  fields: {
    ...apiObjectFields,
    subjects: list(2, 'The users, groups and service accounts that are granted the role.', subject, atomicList),
    roleRef: required(nested(3, 'The role that is granted.', roleRef, { immutable: true })),
  },
});

export const roleBinding: Kind<RoleBinding> = kind({
  group: 'rbac.authorization.k8s.io',
  version: 'v1',
  kind: 'RoleBinding',
  plural: 'rolebindings',
  singular: 'rolebinding',
  namespaced: true,
  message: roleBindingMessage,
  verbs: allVerbs,
  createdByUpdate: true,
  subresources: [],
  nameError: checkPathSegment,
  columns: bindingColumns,
});
