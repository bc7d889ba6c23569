import type { ApiObject } from '../../kind/api-object.ts';
import { ageColumn, type Column, nameColumn, textColumn, wide } from '../../kind/table-column.ts';
import type { RoleRef, Subject } from './subject.ts';

interface Binding extends ApiObject {
  readonly roleRef: RoleRef;
  readonly subjects?: readonly Subject[];
}

/** The columns of RoleBindings and ClusterRoleBindings. */
export const bindingColumns: readonly Column<Binding>[] = [
  nameColumn,
  textColumn('Role', 'The role that is granted.', ({ roleRef }) => `${roleRef.kind}/${roleRef.name}`),
  ageColumn,
  wide(textColumn('Users', 'The bound users.', (binding) => namesOf(binding, 'User'))),
  wide(textColumn('Groups', 'The bound groups.', (binding) => namesOf(binding, 'Group'))),
  wide(textColumn('ServiceAccounts', 'The bound service accounts.', (binding) => namesOf(binding, 'ServiceAccount'))),
];

function namesOf({ subjects = [] }: Binding, kind: string): string {
  return subjects
    .filter((subject) => subject.kind === kind)
    .map(({ name, namespace }) => (kind === 'ServiceAccount' ? `${namespace ?? ''}/${name}` : name))
    .join(', ');
}
