import type { RoleBinding } from '@berth/api';
import { type ComparedObject, kindOf } from '@berth/api/backup';
import type { Restoration } from '@berth/client';
import { type Finding, finding } from '@berth/stack';

/** Each has the form `user/jane edit`. The tokens of a ServiceAccount end with its deletion, so it is not listed. */
function grantsOf(object: ComparedObject | undefined): readonly string[] {
  if (object === undefined || !['RoleBinding', 'ClusterRoleBinding'].includes(kindOf(object))) return [];
  const { roleRef, subjects = [] } = object as unknown as RoleBinding;
  return subjects.flatMap(({ kind, name }) =>
    kind === 'ServiceAccount' ? [] : `${kind.toLowerCase()}/${name} ${roleRef.name}`,
  );
}

/** The users and groups to whom a restore gives a role that has been taken from them since. */
export function returningAccess(restorations: readonly Pick<Restoration, 'past' | 'present'>[]): readonly Finding[] {
  return restorations.flatMap(({ past, present }) =>
    grantsOf(past)
      .filter((grant) => !grantsOf(present).includes(grant))
      .map((grant) => {
        const [subject, role] = [grant.replace(/ [^ ]*$/, ''), grant.replace(/.* /, '')];
        const { name, namespace } = past.metadata;
        const binding = `${kindOf(past).toLowerCase()}/${name}${namespace ? ` -n ${namespace}` : ''}`;
        return finding(
          'earlier-secret',
          subject,
          `${subject} gets the role ${role} again`,
          `To take it away afterwards, change or delete ${binding}`,
        );
      }),
  );
}
