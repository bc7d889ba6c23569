import { type KeyRange, type KeyValue, type Operation, prefixRange } from '@berth/store';
import { adminIdentity, type Identity } from './identity.ts';

/**
 * What the cluster keeps of each identity, replicated like everything else. Two entries: who may act under a name (by the hashes of public
 * keys), and, while nobody may, that the name was struck out. The second one is written without a look at the first, so that it can be part
 * of any transaction, such as the deletion of a Node object.
 */
export interface IdentityRecord {
  /** Newest first: after a renewal the key before is good until its certificate ends. */
  readonly keys: readonly string[];
  /** Of the last join under this name, in milliseconds since the Unix epoch. */
  readonly joinedMs: number;
  /** When the newest key was certified. Absent in records of earlier versions and before the first renewal: `joinedMs` counts then. */
  readonly renewedMs?: number;
  /** Struck out: never good again, under whatever name. */
  readonly struckKeys?: readonly string[];
  /** No other keys than these; see `isOpen`. */
  readonly exact?: true;
  /** Nodes: was cordoned when it was deleted, and is again when it comes back. */
  readonly cordoned?: true;
  /** Hash of the authority that signed the certificate made last. */
  readonly issuer?: string;
  /** Administrators: end of the certificate made last, in milliseconds since the Unix epoch. */
  readonly endsMs?: number;
}

/** Nobody may act under the name until somebody joins under it anew. */
export interface Strike {
  readonly struckMs: number;
  readonly cordoned?: true;
}

/** All that is known of one name. */
export interface IdentityEntry {
  readonly record?: IdentityRecord | undefined;
  readonly strike?: Strike | undefined;
}

export type Standing =
  | { readonly kind: 'good' }
  /** `struckOut`: for good, and not because somebody else has the name. */
  | { readonly kind: 'refused'; readonly struckOut: boolean; readonly message: string };

export const identityPrefix = '/berth/names/';
const strikePrefix = `${identityPrefix}struck/`;

export function recordKey({ kind, name }: Identity): string {
  return `${identityPrefix}${kind}/${name}`;
}

export function strikeKey({ kind, name }: Identity): string {
  return `${strikePrefix}${kind}/${name}`;
}

/** Takes every right from a name; to be put into a transaction. */
export function strikeOut(identity: Identity, strike: Strike): Operation {
  return { kind: 'put', key: strikeKey(identity), value: encoded(strike) };
}

export function encoded(value: IdentityRecord | Strike): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

export function parseRecord(kv: KeyValue): IdentityRecord {
  return JSON.parse(Buffer.from(kv.value).toString()) as IdentityRecord;
}

export function parseStrike(kv: KeyValue): Strike {
  return JSON.parse(Buffer.from(kv.value).toString()) as Strike;
}

/** Whose entry lies under a key, and which of the two; undefined for keys of a later version. */
export function parseIdentityKey(
  key: string,
): { readonly identity: Identity; readonly part: 'record' | 'strike' } | undefined {
  const part = key.startsWith(strikePrefix) ? 'strike' : 'record';
  const rest = key.slice((part === 'strike' ? strikePrefix : identityPrefix).length);
  const at = rest.indexOf('/');
  const kind = identityKinds.find((known) => known === rest.slice(0, at));
  return kind === undefined ? undefined : { identity: { kind, name: rest.slice(at + 1) }, part };
}

const identityKinds: readonly Identity['kind'][] = ['admin', 'node', 'server', 'user'];

/**
 * **Whether a certificate is still good**: the one answer for every door. `key` is the hash of its public key. A name without any entry is
 * anybody's who is certified for it: certificates from before there were records, or from after a snapshot that was restored.
 * A node's certificate that was issued (`issuedMs`) after everything on record is good too: the node has renewed since the restored snapshot.
 */
export function standingOf(identity: Identity, key: string, { record, strike }: IdentityEntry, issuedMs = 0): Standing {
  if (strike !== undefined) return { kind: 'refused', struckOut: true, message: struckSentence(identity, strike) };
  if (record === undefined || record.keys.includes(key)) return { kind: 'good' };
  if (record.struckKeys?.includes(key) === true)
    return { kind: 'refused', struckOut: true, message: struckKeySentence(identity) };
  const isNewerThanRecord = identity.kind === 'node' && issuedMs > (record.renewedMs ?? record.joinedMs);
  return isNewerThanRecord || isOpen(identity, record)
    ? { kind: 'good' }
    : { kind: 'refused', struckOut: false, message: otherKeySentence(identity) };
}

/**
 * Names of which not every key is on record: servers certify themselves, a user may have many certificates, and the kubeconfigs of all servers had one name once. They are exact
 * from the moment when somebody takes over a name that was struck out.
 */
function isOpen({ kind, name }: Identity, record: IdentityRecord): boolean {
  const isOpenKind = kind === 'server' || kind === 'user' || (kind === 'admin' && name === adminIdentity.name);
  return record.exact !== true && isOpenKind;
}

/** How a machine or a person that was shut out comes back. */
const wayBack: Readonly<Record<Identity['kind'], string>> = {
  node: 'to bring the machine back, make a token with "berth token create --role agent" and start its agent with --token or --token-file',
  server: 'to bring the machine back, empty its data directory and start it with what "berth member add" prints',
  admin: 'another administrator can make a new kubeconfig with "berth admin add"',
  user: 'an administrator can make a new kubeconfig with "berth user add", or approve a CertificateSigningRequest',
};

function isPerson(kind: Identity['kind']): boolean {
  return kind === 'admin' || kind === 'user';
}

function struckSentence(identity: Identity, { struckMs }: Strike): string {
  const { kind, name } = identity;
  const when = new Date(struckMs).toISOString();
  const what = isPerson(kind) ? `the kubeconfig of ${name} was revoked` : `${kind} ${name} was removed`;
  return `${what} at ${when}: ${wayBack[kind]}`;
}

export function struckKeySentence({ kind, name }: Identity): string {
  const what = isPerson(kind) ? `this kubeconfig of ${name} was revoked` : `this key of ${kind} ${name} was struck out`;
  return `${what}: ${wayBack[kind]}`;
}

function otherKeySentence({ kind, name }: Identity): string {
  if (isPerson(kind)) return `${name} has a newer kubeconfig: this one is not good any more`;
  return `the name ${name} now belongs to another machine: join again with another name`;
}

/**
 * Changes the records of servers in a restored state. The restored server may be on a new machine, with a new key, and the names of the others are free at
 * once for the machines that join it.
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

/** The kubeconfig that a server keeps in its data directory. No person can have such a name. */
export function serversOwnAdmin(serverName: string): Identity {
  return { kind: 'admin', name: `${adminIdentity.name}@${serverName}` };
}
