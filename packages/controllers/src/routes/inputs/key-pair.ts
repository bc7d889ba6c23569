import { type ProxyCertificate, parseTime, pemBlocks, type Secret } from '@berth/api';
import { ed448 } from '@noble/curves/ed448.js';
import { ed25519 } from '@noble/curves/ed25519.js';
import { p256, p384, p521 } from '@noble/curves/nist.js';

/** A certificate chain with its private key. Signatures are not verified, because the clients' roots are unknown. */
export interface KeyPair {
  readonly entry: ProxyCertificate;
  /** The DNS names of the first certificate, in lower case. */
  readonly names: ReadonlySet<string>;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  /** Why many clients reject it at any time. The text follows the words "the certificate". */
  readonly defect: string | undefined;
  /** Computes the public part of a key that lacks it, which takes milliseconds. See `withCheckedKey`. */
  readonly hasOwnKey: () => boolean;
}

/** A DER element (X.690). Bytes are the characters of a string, as `atob` returns them. */
interface Element {
  readonly tag: number;
  readonly bytes: string;
}

interface PublicKey {
  readonly algorithm: string;
  /** The RSA modulus, the x coordinate, or the bytes of another key. Undefined if a private key does not contain it. */
  readonly value: string | undefined;
  /** The named curve of a certificate's key. */
  readonly curve?: string | undefined;
  /** The secret of a private key that does not contain `value`. */
  readonly secret?: string | undefined;
}

interface Certificate extends Omit<KeyPair, 'defect' | 'entry' | 'hasOwnKey'> {
  readonly issuer: string;
  readonly subject: string;
  readonly key: PublicKey;
  /** It has a URL of its issuer's certificate, as the certificates of intermediate authorities do. */
  readonly hasIssuerUrl: boolean;
}

const oids = {
  rsa: '\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01',
  rsaPss: '\x2a\x86\x48\x86\xf7\x0d\x01\x01\x0a',
  ec: '\x2a\x86\x48\xce\x3d\x02\x01',
  alternativeNames: '\x55\x1d\x11',
  authorityAccess: '\x2b\x06\x01\x05\x05\x07\x01\x01',
  issuerUrl: '\x2b\x06\x01\x05\x05\x07\x30\x02',
};
/** The public key of a secret, by the identifier of the curve. */
const derivations = new Map<string | undefined, (secret: Uint8Array) => Uint8Array>([
  ['\x2b\x65\x70', (secret) => ed25519.getPublicKey(secret)],
  ['\x2b\x65\x71', (secret) => ed448.getPublicKey(secret)],
  ['\x2a\x86\x48\xce\x3d\x03\x01\x07', (secret) => xOf(p256, secret)],
  ['\x2b\x81\x04\x00\x22', (secret) => xOf(p384, secret)],
  ['\x2b\x81\x04\x00\x23', (secret) => xOf(p521, secret)],
]);
const foreignKey = 'has a key in tls.key that does not belong to the certificate in tls.crt; store the matching key';
const tags = { utcTime: 0x17, dnsName: 0x82, version: 0xa0, ecPublicKey: 0xa1, extensions: 0xa3 };
const modulusBytesMin = 256;
const pairs = new WeakMap<Secret, KeyPair | string>();

/** A text says why no handshake can succeed. It follows the name of the Secret. */
export function keyPairIn(secret: Secret): KeyPair | string {
  const pair = pairs.get(secret) ?? parsePair(secret);
  pairs.set(secret, pair);
  return pair;
}

function parsePair({ data }: Secret): KeyPair | string {
  const [chainPem, keyPem] = [atob(data?.['tls.crt'] ?? ''), atob(data?.['tls.key'] ?? '')];
  const blocks = pemBlocks(chainPem).filter(({ label }) => label === 'CERTIFICATE');
  const keyBlock = pemBlocks(keyPem).find(({ label }) => label.endsWith('PRIVATE KEY'));
  if (blocks.length === 0 || keyBlock === undefined)
    return 'must have a PEM certificate in tls.crt and its key in tls.key';
  const [leaf, ...others] = unlessMalformed(() => blocks.map(({ body }) => parseCertificate(atob(body)))) ?? [];
  if (leaf === undefined) return 'has a malformed certificate in tls.crt; store the complete PEM file';
  const key = unlessMalformed(() => publicPartOf(keyBlock.label, atob(keyBlock.body)));
  if (key === undefined || keyBlock.hasHeaders)
    return 'has an encrypted or malformed key in tls.key; store an unencrypted PEM key';
  const hasKey = ({ key: { algorithm, value } }: Certificate): boolean =>
    algorithm === key.algorithm && value === (key.value ?? value);
  if (!hasKey(leaf))
    return others.some(hasKey)
      ? "has the chain in tls.crt in the wrong order; put the host's certificate first"
      : foreignKey;
  const { names, notAfterMs, notBeforeMs } = leaf;
  const entry: ProxyCertificate = { kind: 'certificate', chainPem, keyPem };
  let isOwn: boolean | undefined;
  const hasOwnKey = (): boolean => (isOwn ??= key.secret === undefined || isSecretOf(leaf.key, key.secret));
  return { entry, names, notBeforeMs, notAfterMs, defect: defectOf(leaf, others), hasOwnKey };
}

/** The compiler leaves this check to the proxies, because its budget does not cover the time. */
export function withCheckedKey(pair: KeyPair | string): KeyPair | string {
  return typeof pair === 'string' || pair.hasOwnKey() ? pair : foreignKey;
}

/** True for a curve that TLS 1.3 does not have. */
function isSecretOf({ curve, value }: PublicKey, secret: string): boolean {
  const derive = derivations.get(curve);
  const bytes = Uint8Array.from(secret, (character) => character.charCodeAt(0));
  return derive === undefined || unlessMalformed(() => String.fromCharCode(...derive(bytes))) === value;
}

/** Some programs leave out the leading zeros of a secret. */
function xOf(curve: typeof p256, secret: Uint8Array): Uint8Array {
  const padded = new Uint8Array(curve.Point.Fn.BYTES);
  padded.set(secret, padded.length - secret.length);
  return curve.getPublicKey(padded).subarray(1);
}

function defectOf(leaf: Certificate, others: readonly Certificate[]): string | undefined {
  if (leaf.key.algorithm === oids.rsa && (leaf.key.value ?? '').length < modulusBytesMin)
    return 'has an RSA key of less than 2048 bits; get one with a longer key';
  const hasIssuer = [leaf, ...others].some(({ subject }) => subject === leaf.issuer);
  // A private root may have signed a single certificate directly.
  if (hasIssuer || (others.length === 0 && !leaf.hasIssuerUrl)) return undefined;
  return "has an incomplete chain; append its issuer's certificate to tls.crt";
}

function unlessMalformed<T>(parse: () => T): T | undefined {
  try {
    return parse();
  } catch {
    return undefined;
  }
}

/** Throws if the parent is missing, or its content is no series of elements. */
function childrenOf(parent: Pick<Element, 'bytes'> | undefined): readonly Element[] {
  if (parent === undefined) throw new Error('an element is missing');
  const { bytes } = parent;
  const children: Element[] = [];
  for (let at = 0; at < bytes.length; ) {
    const first = bytes.charCodeAt(at + 1);
    const start = at + 2 + (first < 0x80 ? 0 : first - 0x80);
    let length = first < 0x80 ? first : 0;
    for (const digit of bytes.slice(at + 2, start)) length = length * 256 + digit.charCodeAt(0);
    if (!(start + length <= bytes.length)) throw new Error('an element is truncated');
    children.push({ tag: bytes.charCodeAt(at), bytes: bytes.slice(start, start + length) });
    at = start + length;
  }
  return children;
}

/** The fields of the sequence that the bytes encode. */
function fieldsOf(bytes = ''): readonly Element[] {
  return childrenOf(childrenOf({ bytes })[0]);
}

/** RFC 5280, section 4.1. */
function parseCertificate(der: string): Certificate {
  const fields = childrenOf(fieldsOf(der)[0]).filter(({ tag }) => tag !== tags.version);
  const [, , issuer, validity, subject, keyInfo] = fields;
  const [notBefore, notAfter] = childrenOf(validity);
  const extensions = fields.filter(({ tag }) => tag === tags.extensions).flatMap(({ bytes }) => fieldsOf(bytes));
  const itemsOf = (oid: string): readonly Element[] =>
    extensions.map(childrenOf).flatMap((parts) => (parts[0]?.bytes === oid ? fieldsOf(parts.at(-1)?.bytes) : []));
  const names = itemsOf(oids.alternativeNames).filter(({ tag }) => tag === tags.dnsName);
  return {
    issuer: nameOf(issuer),
    subject: nameOf(subject),
    key: publicKeyOf(keyInfo),
    names: new Set(names.map(({ bytes }) => bytes.toLowerCase())),
    notBeforeMs: timeOf(notBefore),
    notAfterMs: timeOf(notAfter),
    hasIssuerUrl: itemsOf(oids.authorityAccess).some((item) => childrenOf(item)[0]?.bytes === oids.issuerUrl),
  };
}

/** Equal names can differ in case and in the types of their strings. */
function nameOf(name: Element | undefined): string {
  const parts = childrenOf(name).flatMap(childrenOf).flatMap(childrenOf);
  return parts.map(({ bytes }) => bytes.toLowerCase()).join();
}

function timeOf({ bytes, tag }: Element = { bytes: '', tag: 0 }): number {
  const century = tag === tags.utcTime ? (bytes < '50' ? '20' : '19') : '';
  const timeMs = parseTime((century + bytes).replace(/^(....)(..)(..)(..)(..)/, '$1-$2-$3T$4:$5:'));
  if (timeMs === undefined) throw new Error('a time is malformed');
  return timeMs;
}

function publicKeyOf(keyInfo: Element | undefined): PublicKey {
  const [identifier, bits] = childrenOf(keyInfo);
  const [algorithm = '', curve] = childrenOf(identifier).map(({ bytes }) => bytes);
  if (algorithm === oids.rsa || algorithm === oids.rsaPss) return rsaKey(fieldsOf(bits?.bytes.slice(1))[0]);
  return algorithm === oids.ec
    ? { ...ecKey(bits), curve }
    : { algorithm, value: bits?.bytes.slice(1), curve: algorithm };
}

/** Reads PKCS #1, SEC 1 and PKCS #8. */
function publicPartOf(label: string, der: string | undefined): PublicKey | undefined {
  const fields = fieldsOf(der);
  if (label === 'RSA PRIVATE KEY') return rsaKey(fields[1]);
  if (label === 'EC PRIVATE KEY') {
    const [point] = fields.filter(({ tag }) => tag === tags.ecPublicKey).flatMap(childrenOf);
    return { ...ecKey(point), ...(point === undefined && { secret: fields[1]?.bytes ?? '' }) };
  }
  if (label !== 'PRIVATE KEY') return undefined;
  const algorithm = childrenOf(fields[1])[0]?.bytes ?? '';
  if (algorithm === oids.rsa || algorithm === oids.rsaPss) return publicPartOf('RSA PRIVATE KEY', fields[2]?.bytes);
  if (algorithm === oids.ec) return publicPartOf('EC PRIVATE KEY', fields[2]?.bytes);
  return { algorithm, value: undefined, secret: childrenOf(fields[2])[0]?.bytes };
}

function rsaKey({ bytes }: Pick<Element, 'bytes'> = { bytes: '' }): PublicKey {
  return { algorithm: oids.rsa, value: bytes.startsWith('\0') ? bytes.slice(1) : bytes };
}

/** After the number of unused bits, the form 2 or 3 says that the point has no y coordinate. */
function ecKey(point: Element | undefined): PublicKey {
  const value = point?.bytes.slice(2, point.bytes.charCodeAt(1) < 4 ? undefined : 1 + point.bytes.length / 2);
  return { algorithm: oids.ec, value };
}
