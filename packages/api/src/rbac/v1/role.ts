import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { createdColumn, nameColumn } from '../../kind/table-column.ts';
import { list } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkPathSegment } from '../../text/name-format.ts';
import { type PolicyRule, policyRule } from './policy-rule.ts';

export interface Role extends ApiObject {
  readonly rules?: readonly PolicyRule[];
}

const roleMessage: Message<Role> = message({
  name: 'rbac.v1.Role',
  description: 'A set of permissions within a namespace.',
  fields: {
    ...apiObjectFields,
    rules: list(2, 'The permissions of the role.', policyRule, { ...atomicList, keepZero: true, mayBeEmpty: true }),
  },
});

function checkNamespacedRules({ rules = [] }: Role, errors: FieldErrorList): void {
  for (const [index, { nonResourceURLs = [] }] of rules.entries())
    if (nonResourceURLs.length > 0)
      errors.invalid(
        `rules[${index}].nonResourceURLs`,
        nonResourceURLs,
        'namespaced rules cannot apply to non-resource URLs',
      );
}

export const role: Kind<Role> = kind({
  group: 'rbac.authorization.k8s.io',
  version: 'v1',
  kind: 'Role',
  plural: 'roles',
  singular: 'role',
  namespaced: true,
  message: roleMessage,
  verbs: allVerbs,
  createdByUpdate: true,
  subresources: [],
  nameError: checkPathSegment,
  checkCreate: checkNamespacedRules,
  checkUpdate: (object, _old, errors) => checkNamespacedRules(object, errors),
  columns: [nameColumn, createdColumn],
});
