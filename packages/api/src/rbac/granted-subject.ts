import type { Subject } from './v1/subject.ts';

/** An authenticated user. */
export interface UserIdentity {
  readonly user: string;
  readonly groups: readonly string[];
}

/** A common form for binding subjects and user identities, used as the key for looking up bindings. */
type SubjectKey = `User:${string}` | `Group:${string}`;

/** The user name of a service account. */
export function serviceAccountUser(namespace: string, name: string): string {
  return `system:serviceaccount:${namespace}:${name}`;
}

const serviceAccountsGroup = 'system:serviceaccounts';

/** The groups of every service account of a namespace. */
export function serviceAccountGroups(namespace: string): readonly string[] {
  return [serviceAccountsGroup, `${serviceAccountsGroup}:${namespace}`];
}

/** `bindingNamespace` is the default namespace for ServiceAccount subjects. */
export function keysOfSubjects(subjects: readonly Subject[] = [], bindingNamespace = ''): readonly SubjectKey[] {
  return [...new Set(subjects.map((subject) => keyOfSubject(subject, bindingNamespace)))];
}

function keyOfSubject({ kind, name, namespace = '' }: Subject, bindingNamespace: string): SubjectKey {
  if (kind === 'ServiceAccount') return `User:${serviceAccountUser(namespace || bindingNamespace, name)}`;
  return kind === 'Group' ? `Group:${name}` : `User:${name}`;
}

export function keysOf({ groups, user }: UserIdentity): readonly SubjectKey[] {
  return [`User:${user}`, ...groups.map((group): SubjectKey => `Group:${group}`)];
}
