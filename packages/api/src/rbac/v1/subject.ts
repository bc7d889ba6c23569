import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { required } from '../../schema/field.ts';
import { text } from '../../schema/field-builder.ts';
import { type Draft, type Message, message } from '../../schema/message.ts';
import { pathSegment } from '../../schema/text-formats.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

const rbacGroup = 'rbac.authorization.k8s.io';

export interface Subject {
  readonly kind: string;
  readonly apiGroup?: string;
  readonly name: string;
  readonly namespace?: string;
}

export const subject: Message<Subject> = message({
  name: 'rbac.v1.Subject',
  description: 'A user, group or service account that is granted a role.',
  atomic: true,
  fields: {
    kind: required(text(1, 'User, Group or ServiceAccount.', { values: ['Group', 'ServiceAccount', 'User'] })),
    apiGroup: text(2, 'The API group of the subject. The default depends on the kind.'),
    name: required(text(3, 'The name of the user, group or account.')),
    namespace: text(4, 'The namespace of a ServiceAccount. Defaults to that of the RoleBinding.'),
  },
  fill: fillSubject,
  check: checkSubject,
});

export interface RoleRef {
  readonly apiGroup?: string;
  readonly kind: string;
  readonly name: string;
}

export const roleRef: Message<RoleRef> = message({
  name: 'rbac.v1.RoleRef',
  description: 'A reference to a Role or ClusterRole.',
  atomic: true,
  fields: {
    apiGroup: text(1, 'Always rbac.authorization.k8s.io.', { default: rbacGroup, values: [rbacGroup] }),
    kind: required(text(2, 'Role or ClusterRole.', { values: ['ClusterRole', 'Role'] })),
    name: required(text(3, 'The name of the role.', { format: pathSegment })),
  },
});

function fillSubject(subject: Draft<Subject>): void {
  if (subject.kind === 'User' || subject.kind === 'Group') subject.apiGroup ??= rbacGroup;
}

function checkSubject({ apiGroup = '', kind, name }: Subject, errors: FieldErrorList): void {
  if (kind !== 'ServiceAccount') {
    if ((kind === 'User' || kind === 'Group') && apiGroup !== rbacGroup)
      errors.unsupported('apiGroup', apiGroup, [rbacGroup]);
    return;
  }
  const error = checkDnsSubdomain(name);
  if (error !== undefined) errors.invalid('name', name, error);
  if (apiGroup !== '') errors.unsupported('apiGroup', apiGroup, ['']);
}
