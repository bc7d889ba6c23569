// An earlier state of the cluster knows of no later revocation.
import { resources } from '@berth/api';
import { type KeyRange, type KeyValue, type Operation, prefixRange } from '@berth/store';
import { identityPrefix, parseIdentityKey, revoke } from '../authn/identity-records.ts';
import { adminIdentity } from '../pki/identity.ts';
import { StateChanges } from './state-changes.ts';

type ValuesIn = (range: KeyRange) => readonly KeyValue[];

/** The people who are not revoked in this state, as `admin/NAME` or `user/NAME`. The servers' own accounts are left out. */
export function validAccounts(valuesIn: ValuesIn): readonly string[] {
  const entries = valuesIn(prefixRange(identityPrefix))
    .flatMap(({ key }) => parseIdentityKey(key) ?? [])
    .filter(
      ({ identity: { kind, name } }) =>
        kind === 'user' || (kind === 'admin' && name.split('@')[0] !== adminIdentity.name),
    );
  const namesOf = (wanted: string) =>
    new Set(entries.flatMap(({ identity, part }) => (part === wanted ? `${identity.kind}/${identity.name}` : [])));
  return [...namesOf('record').difference(namesOf('revocation'))].sort();
}

/** Revokes accounts of `validAccounts`, and deletes the RoleBindings that name only such a user. */
export function revocations(valuesIn: ValuesIn, accounts: readonly string[], nowMs: number): readonly Operation[] {
  const state = new StateChanges(valuesIn);
  for (const account of accounts) {
    const { identity } = parseIdentityKey(identityPrefix + account) ?? {};
    if (identity !== undefined) state.operations.push(revoke(identity, { struckMs: nowMs }));
  }
  for (const binding of state.list(resources.roleBindings)) {
    const { subjects = [] } = binding;
    if (subjects.length > 0 && subjects.every(({ kind, name }) => kind === 'User' && accounts.includes(`user/${name}`)))
      state.delete(resources.roleBindings, binding);
  }
  return state.operations;
}
