import type { PeerCertificate } from 'node:tls';
import type { Requester } from '@berth/registry';

/** The identities for which the cluster CA issues certificates. */
export type Identity =
  | { readonly kind: 'admin'; readonly name: string }
  | { readonly kind: 'server'; readonly name: string }
  | { readonly kind: 'node'; readonly name: string }
  /** Any other user, authorized by RBAC. The groups are set when the certificate is issued. */
  | { readonly kind: 'user'; readonly name: string; readonly groups?: readonly string[] };

export const groups = {
  masters: 'system:masters',
  servers: 'system:servers',
  nodes: 'system:nodes',
  authenticated: 'system:authenticated',
} as const;

export const adminIdentity: Identity = { kind: 'admin', name: 'berth-admin' };

/** RFC 5280 allows 64 characters in a common name; the longest prefix below takes 14. */
const nameLengthMax = 50;

interface SubjectRule {
  readonly organization: string;
  readonly prefix: string;
}

type PrivilegedKind = Exclude<Identity['kind'], 'user'>;

const subjects: Readonly<Record<PrivilegedKind, SubjectRule>> = {
  admin: { organization: groups.masters, prefix: '' },
  server: { organization: groups.servers, prefix: 'system:server:' },
  node: { organization: groups.nodes, prefix: 'system:node:' },
};

export interface CertificateSubject {
  readonly organizations: readonly string[];
  readonly commonName: string;
}

export function subjectOf(identity: Identity): CertificateSubject {
  if (identity.kind === 'user') return { organizations: identity.groups ?? [], commonName: identity.name };
  const rule = subjects[identity.kind];
  return { organizations: [rule.organization], commonName: `${rule.prefix}${identity.name}` };
}

/** Returns undefined for a subject that Berth does not issue. */
export function identityOf(requester: Requester): Identity | undefined {
  for (const kind of ['server', 'node', 'admin'] as const) {
    const rule = subjects[kind];
    if (!requester.groups.includes(rule.organization)) continue;
    if (!requester.user.startsWith(rule.prefix) || requester.user.length === rule.prefix.length) continue;
    return { kind, name: requester.user.slice(rule.prefix.length) };
  }
  return hasPrivilegedGroup(requester.groups) ? undefined : { kind: 'user', name: requester.user };
}

/** Whether one of the groups has privileges outside RBAC. */
export function hasPrivilegedGroup(own: readonly string[]): boolean {
  return Object.values(subjects).some(({ organization }) => own.includes(organization));
}

/**
 * User = common name, groups = organisations. Node gives an attribute that occurs once as a string and one that is
 * repeated as an array, whatever its type declarations say.
 */
export function requesterOf(certificate: Pick<PeerCertificate, 'subject'>): Requester | undefined {
  const subject = certificate.subject as unknown as Readonly<Record<string, unknown>> | undefined;
  const user = texts(subject?.['CN'])[0];
  if (user === undefined || user === '') return undefined;
  return { user, groups: [...texts(subject?.['O']), groups.authenticated] };
}

function texts(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value];
  return Array.isArray(value) ? value.filter((entry) => typeof entry === 'string') : [];
}

const namePattern = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;

/** Returns an error message if a machine name is invalid. */
export function nameError(name: string): string | undefined {
  if (name.length > nameLengthMax) return `name must have at most ${nameLengthMax} characters, got ${name.length}`;
  if (!namePattern.test(name))
    return `name must be lower-case letters, digits, "-" or "." and begin and end with a letter or digit, got ${JSON.stringify(name)}`;
  return undefined;
}
