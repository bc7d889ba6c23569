import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { required } from '../../schema/field.ts';
import { list, nested } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkPathSegment } from '../../text/name-format.ts';
import { bindingColumns } from './binding-columns.ts';
import { type RoleRef, roleRef, type Subject, subject } from './subject.ts';

export interface ClusterRoleBinding extends ApiObject {
  readonly subjects?: readonly Subject[];
  readonly roleRef: RoleRef;
}

const clusterRoleBindingMessage: Message<ClusterRoleBinding> = message({
  name: 'rbac.v1.ClusterRoleBinding',
  description: 'Grants a ClusterRole to users, groups or service accounts in the whole cluster.',
  fields: {
    ...apiObjectFields,
    subjects: list(2, 'The users, groups and service accounts that are granted the role.', subject, atomicList),
    roleRef: required(nested(3, 'The role that is granted.', roleRef, { immutable: true })),
  },
  check: checkAccounts,
});

/** ServiceAccount subjects need a namespace, because a ClusterRoleBinding has none to default to. */
function checkAccounts({ subjects = [] }: ClusterRoleBinding, errors: FieldErrorList): void {
  for (const [at, { kind, namespace = '' }] of subjects.entries())
    if (kind === 'ServiceAccount' && namespace === '')
      errors.within('subjects', () => errors.within(at, () => errors.required('namespace')));
}

export const clusterRoleBinding: Kind<ClusterRoleBinding> = kind({
  group: 'rbac.authorization.k8s.io',
  version: 'v1',
  kind: 'ClusterRoleBinding',
  plural: 'clusterrolebindings',
  singular: 'clusterrolebinding',
  namespaced: false,
  message: clusterRoleBindingMessage,
  verbs: allVerbs,
  createdByUpdate: true,
  subresources: [],
  nameError: checkPathSegment,
  checkCreate: ({ roleRef }, errors) => {
    if (roleRef.kind === 'Role') errors.unsupported('roleRef.kind', roleRef.kind, ['ClusterRole']);
  },
  columns: bindingColumns,
});
