import { type KeyRange, type KeyValue, type Operation, prefixRange } from '@berth/store';
import { adminIdentity, type Identity } from '../pki/identity.ts';

/**
 * The replicated record of an identity, with the hashes of the public keys that may use its name. A revocation is a
 * separate entry, written without reading the record, so that it can be part of any transaction, such as the deletion
 * of a Node.
 */
export interface IdentityRecord {
  /** Newest first. After a renewal, the previous key is valid until its certificate expires. */
  readonly keys: readonly string[];
  /** The time of the last join under this name, in milliseconds since the Unix epoch. */
  readonly joinedMs: number;
  /**
   * When the newest key was certified. Absent in records of earlier versions and before the first renewal, when
   * `joinedMs` applies.
   */
  readonly renewedMs?: number;
  /** Revoked keys. They are never valid again, under any name. */
  readonly struckKeys?: readonly string[];
  /** Only the listed keys are valid; see `isOpen`. */
  readonly exact?: true;
  /** The node was cordoned when it was deleted, and is cordoned again when it rejoins. */
  readonly cordoned?: true;
  /** The hash of the CA that signed the newest certificate. */
  readonly issuer?: string;
  /** For administrators: the expiry of the newest certificate, in milliseconds since the Unix epoch. */
  readonly endsMs?: number;
}

/** Blocks a name until a machine or user is registered under it again. */
export interface Revocation {
  /** The time of the revocation. */
  readonly struckMs: number;
  /** The `--remove-after` of a node that was removed for its absence. */
  readonly lostFor?: string;
  readonly cordoned?: true;
}

/** The record and the revocation of one name. */
export interface IdentityEntry {
  readonly record?: IdentityRecord | undefined;
  readonly revocation?: Revocation | undefined;
}

export type Validity =
  | { readonly kind: 'valid' }
  /** `isRevoked` is false if the certificate is rejected only because the name now has another owner. */
  | { readonly kind: 'rejected'; readonly isRevoked: boolean; readonly message: string };

export const identityPrefix = '/berth/names/';
/** The key prefix of revoked names. */
const revocationPrefix = `${identityPrefix}struck/`;

export function recordKey({ kind, name }: Identity): string {
  return `${identityPrefix}${kind}/${name}`;
}

export function revocationKey({ kind, name }: Identity): string {
  return `${revocationPrefix}${kind}/${name}`;
}

/** The transaction operation that revokes a name. */
export function revoke(identity: Identity, revocation: Revocation): Operation {
  return { kind: 'put', key: revocationKey(identity), value: encoded(revocation) };
}

export function encoded(value: IdentityRecord | Revocation): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

export function parseRecord(kv: KeyValue): IdentityRecord {
  return JSON.parse(Buffer.from(kv.value).toString()) as IdentityRecord;
}

export function parseRevocation(kv: KeyValue): Revocation {
  return JSON.parse(Buffer.from(kv.value).toString()) as Revocation;
}

/** Parses a storage key into the identity and the entry type. Undefined for keys of a later version. */
export function parseIdentityKey(
  key: string,
): { readonly identity: Identity; readonly part: 'record' | 'revocation' } | undefined {
  const part = key.startsWith(revocationPrefix) ? 'revocation' : 'record';
  const rest = key.slice((part === 'revocation' ? revocationPrefix : identityPrefix).length);
  const at = rest.indexOf('/');
  const kind = identityKinds.find((known) => known === rest.slice(0, at));
  return kind === undefined ? undefined : { identity: { kind, name: rest.slice(at + 1) }, part };
}

const identityKinds: readonly Identity['kind'][] = ['admin', 'node', 'server', 'user'];

/**
 * Decides whether a certificate is still valid, for all authenticators. `key` is the hash of its public key. Without a
 * record, any certificate for the name is valid: it predates the records or was issued after a restored snapshot. A
 * node certificate that was issued (`issuedMs`) after its record is valid too, because the node has renewed it since
 * the restored snapshot.
 */
export function validityOf(
  identity: Identity,
  key: string,
  { record, revocation }: IdentityEntry,
  issuedMs = 0,
): Validity {
  if (revocation !== undefined)
    return { kind: 'rejected', isRevoked: true, message: revokedNameMessage(identity, revocation) };
  if (record === undefined || record.keys.includes(key)) return { kind: 'valid' };
  if (record.struckKeys?.includes(key) === true)
    return { kind: 'rejected', isRevoked: true, message: revokedKeyMessage(identity) };
  const isNewerThanRecord = identity.kind === 'node' && issuedMs > (record.renewedMs ?? record.joinedMs);
  return isNewerThanRecord || isOpen(identity, record)
    ? { kind: 'valid' }
    : { kind: 'rejected', isRevoked: false, message: otherKeyMessage(identity) };
}

/**
 * Whether unregistered keys are accepted for a name. Servers issue their own certificates, a user may have many, and
 * all server kubeconfigs once shared a name. A name becomes exact when it is reused after a revocation.
 */
function isOpen({ kind, name }: Identity, record: IdentityRecord): boolean {
  const isOpenKind = kind === 'server' || kind === 'user' || (kind === 'admin' && name === adminIdentity.name);
  return record.exact !== true && isOpenKind;
}

/** How a revoked machine or user regains access. */
const recoveryAdvice: Readonly<Record<Identity['kind'], string>> = {
  node: 'to rejoin the node, create a token with "berth token create --role agent" and start its agent with --token or --token-file',
  server: 'to rejoin the server, empty its data directory and start it with the command that "berth member add" prints',
  admin: 'another administrator can create a new kubeconfig with "berth admin add"',
  user: 'an administrator can create a new kubeconfig with "berth user add", or approve a CertificateSigningRequest',
};

function isPerson(kind: Identity['kind']): boolean {
  return kind === 'admin' || kind === 'user';
}

function revokedNameMessage(identity: Identity, { lostFor, struckMs }: Revocation): string {
  const { kind, name } = identity;
  const when = new Date(struckMs).toISOString();
  const what = isPerson(kind) ? `the kubeconfig of ${name} was revoked` : `${kind} ${name} was removed`;
  const why = lostFor === undefined ? '' : `, because it was lost for longer than its --remove-after ${lostFor}`;
  return `${what} at ${when}${why}: ${recoveryAdvice[kind]}`;
}

export function revokedKeyMessage({ kind, name }: Identity): string {
  const what = isPerson(kind) ? `this kubeconfig of ${name} was revoked` : `this key of ${kind} ${name} was revoked`;
  return `${what}: ${recoveryAdvice[kind]}`;
}

function otherKeyMessage({ kind, name }: Identity): string {
  if (isPerson(kind)) return `${name} has a newer kubeconfig: this one is no longer valid`;
  return `the name ${name} now belongs to another machine: join again with another name`;
}

/**
 * Updates the server records in a restored state. The restored server may be a new machine with a new key, and the
 * names of the other servers become available immediately.
 */
export function releaseServerNames(
  restoredName: string,
  valuesIn: (range: KeyRange) => readonly KeyValue[],
): Operation[] {
  const ownKey = recordKey({ kind: 'server', name: restoredName });
  return valuesIn(prefixRange(recordKey({ kind: 'server', name: '' }))).map((kv): Operation => {
    const record = { ...parseRecord(kv), joinedMs: 0 };
    const { exact: _exact, ...open } = record;
    return { kind: 'put', key: kv.key, value: encoded(kv.key === ownKey ? open : record) };
  });
}

/** The identity of the kubeconfig in a server's data directory. No user can have such a name. */
export function serversOwnAdmin(serverName: string): Identity {
  return { kind: 'admin', name: `${adminIdentity.name}@${serverName}` };
}
