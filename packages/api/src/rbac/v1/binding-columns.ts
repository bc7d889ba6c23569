import type { ApiObject } from '../../kind/api-object.ts';
import { ageColumn, type Column, nameColumn, textColumn, wide } from '../../kind/table-column.ts';
import type { RoleRef, Subject } from './subject.ts';

interface Binding extends ApiObject {
  readonly roleRef: RoleRef;
  readonly subjects?: readonly Subject[];
}

/** Who gets which role. */
export const bindingColumns: readonly Column<Binding>[] = [
  nameColumn,
  textColumn('Role', 'The role.', ({ roleRef }) => `${roleRef.kind}/${roleRef.name}`),
  ageColumn,
  wide(textColumn('Users', 'Users who get it.', (binding) => namesOf(binding, 'User'))),
  wide(textColumn('Groups', 'Groups that get it.', (binding) => namesOf(binding, 'Group'))),
  wide(textColumn('ServiceAccounts', 'Service accounts that get it.', (binding) => namesOf(binding, 'ServiceAccount'))),
];

function namesOf({ subjects = [] }: Binding, kind: string): string {
  return subjects
    .filter((subject) => subject.kind === kind)
    .map(({ name, namespace }) => (kind === 'ServiceAccount' ? `${namespace ?? ''}/${name}` : name))
    .join(', ');
}
