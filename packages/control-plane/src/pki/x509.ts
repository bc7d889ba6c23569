// The only module that uses the X.509 library, which needs `reflect-metadata` to be loaded first. The library finds a
// request's subject alternative names only by OID, but they are not used here.
import {
  createHash,
  createPublicKey,
  KeyObject,
  X509Certificate as PresentedCertificate,
  type webcrypto,
} from 'node:crypto';
import { isIP } from 'node:net';
import { onDemand, type World } from '@berth/world';
import type { GeneralNameType, JsonName, Pkcs10CertificateRequest } from '@peculiar/x509';

const reflectMetadata = onDemand(import.meta.url, 'reflect-metadata');
const peculiarX509 = onDemand<typeof import('@peculiar/x509')>(import.meta.url, '@peculiar/x509');

function library(): typeof import('@peculiar/x509') {
  reflectMetadata();
  return peculiarX509();
}

const curve = { name: 'ECDSA', namedCurve: 'P-256' } as const;
const signature = { name: 'ECDSA', hash: 'SHA-256' } as const;

const rsaBitsMin = 2048;

/** Certificates are backdated, so that a machine whose clock is slightly behind accepts them. */
const backdateMs = 5 * 60_000;

/** A clock that shows an earlier time than this is certainly wrong. */
export const earliestPlausibleMs: number = Date.UTC(2025, 0, 1);

/** When Berth issued a certificate, to the second, by the clock of the issuing server. */
export function issuedMsOf({ validFromDate }: PresentedCertificate): number {
  return validFromDate.getTime() + backdateMs;
}

export interface KeyPairPem {
  /** PKCS #8. */
  readonly privateKey: string;
  /** SubjectPublicKeyInfo. */
  readonly publicKey: string;
}

/** The contents of a certificate. Nothing is copied from a request. */
export interface CertificateProfile {
  readonly organizations: readonly string[];
  readonly commonName: string;
  readonly usages: readonly ('serverAuth' | 'clientAuth')[];
  /** DNS names and IP addresses. */
  readonly alternativeNames: readonly string[];
  readonly lifetimeMs: number;
  /** If absent, only ECDSA P-256 keys are accepted. */
  readonly anyKey?: true;
}

export interface Issuer {
  readonly certificate: string;
  readonly privateKey: string;
}

/** A new ECDSA P-256 key. */
export async function generateKeyPair(): Promise<KeyPairPem> {
  const pair = await crypto.subtle.generateKey(curve, true, ['sign', 'verify']);
  return {
    privateKey: KeyObject.from(pair.privateKey).export({ type: 'pkcs8', format: 'pem' }).toString(),
    publicKey: KeyObject.from(pair.publicKey).export({ type: 'spki', format: 'pem' }).toString(),
  };
}

/** Derives the key pair from a private key. Throws if the text contains none. */
export function keyPairOf(privateKeyPem: string): KeyPairPem {
  const publicKey = createPublicKey(privateKeyPem).export({ type: 'spki', format: 'pem' }).toString();
  return { privateKey: privateKeyPem, publicKey };
}

/** Creates a self-signed CA that may sign leaf certificates but no intermediate CAs. */
export async function createCaCertificate(
  world: World,
  keys: KeyPairPem,
  options: { readonly commonName: string; readonly lifetimeMs: number },
): Promise<string> {
  const x509 = library();
  const publicKey = await importPublicKey(keys.publicKey);
  const now = world.clock.wallMs();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    serialNumber: serialNumber(world),
    name: subject([], options.commonName),
    // Unlike a leaf, it cannot be replaced quietly when the clock of the first start turns out to have been wrong.
    notBefore: new Date(Math.min(now - backdateMs, earliestPlausibleMs)),
    notAfter: new Date(Math.max(now, earliestPlausibleMs) + options.lifetimeMs),
    signingAlgorithm: signature,
    keys: { privateKey: await importPrivateKey(keys.privateKey), publicKey },
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
    ],
  });
  return certificate.toString('pem');
}

/** Signs a leaf certificate for `publicKey` (SubjectPublicKeyInfo, PEM). */
export async function issueCertificate(
  world: World,
  issuer: Issuer,
  publicKeyPem: string,
  profile: CertificateProfile,
): Promise<string> {
  const x509 = library();
  const publicKey = profile.anyKey === true ? derOfPem(publicKeyPem) : await importPublicKey(publicKeyPem);
  const ca = new x509.X509Certificate(issuer.certificate);
  const now = world.clock.wallMs();
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: serialNumber(world),
    issuer: ca.subject,
    subject: subject(profile.organizations, profile.commonName),
    notBefore: new Date(now - backdateMs),
    notAfter: new Date(now + profile.lifetimeMs),
    signingAlgorithm: signature,
    publicKey,
    signingKey: await importPrivateKey(issuer.privateKey),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(profile.usages.map((usage) => x509.ExtendedKeyUsage[usage])),
      await x509.AuthorityKeyIdentifierExtension.create(ca),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      ...(profile.alternativeNames.length > 0
        ? [new x509.SubjectAlternativeNameExtension(profile.alternativeNames.map(generalName))]
        : []),
    ],
  });
  return certificate.toString('pem');
}

/** Creates a PKCS #10 request. Its name is only informational, because Berth's issuers ignore it. */
export async function createCertificateRequest(keys: KeyPairPem, commonName: string): Promise<string> {
  const x509 = library();
  const request = await x509.Pkcs10CertificateRequestGenerator.create({
    name: subject([], commonName),
    keys: { privateKey: await importPrivateKey(keys.privateKey), publicKey: await importPublicKey(keys.publicKey) },
    signingAlgorithm: signature,
  });
  return request.toString('pem');
}

/** Creates a PKCS #10 request (DER) for host names. It has no subject, because a common name is limited to 64 bytes. */
export async function createServerRequest(keys: KeyPairPem, hosts: readonly string[]): Promise<Buffer> {
  const x509 = library();
  const request = await x509.Pkcs10CertificateRequestGenerator.create({
    keys: { privateKey: await importPrivateKey(keys.privateKey), publicKey: await importPublicKey(keys.publicKey) },
    signingAlgorithm: signature,
    extensions: [new x509.SubjectAlternativeNameExtension(hosts.map(generalName), true)],
  });
  return Buffer.from(request.rawData);
}

/**
 * Verifies a request's signature and returns its public key (SubjectPublicKeyInfo, PEM). Throws an `Error` with a
 * message for the client.
 */
export async function publicKeyOfRequest(requestPem: string): Promise<string> {
  const request = parseRequest(requestPem);
  const key = createPublicKey({ key: Buffer.from(request.publicKey.rawData), format: 'der', type: 'spki' });
  if (key.asymmetricKeyType !== 'ec' || key.asymmetricKeyDetails?.namedCurve !== 'prime256v1')
    throw new Error('the certificate request must be for an ECDSA P-256 key');
  if (!(await request.verify())) throw new Error('the certificate request is not signed by its own key');
  return key.export({ type: 'spki', format: 'pem' }).toString();
}

/** A verified client certificate request. The key may be of any common type. */
export interface ClientRequest {
  readonly commonName: string;
  readonly organizations: readonly string[];
  /** SubjectPublicKeyInfo, PEM. */
  readonly publicKey: string;
}

/** Throws an `Error` with a message for the client. */
export async function readClientRequest(requestPem: string): Promise<ClientRequest> {
  const request = parseRequest(requestPem);
  if (!(await request.verify())) throw new Error('the certificate request is not signed by its own key');
  const key = createPublicKey({ key: Buffer.from(request.publicKey.rawData), format: 'der', type: 'spki' });
  const { modulusLength = rsaBitsMin } = key.asymmetricKeyDetails ?? {};
  if (modulusLength < rsaBitsMin)
    throw new Error(`an RSA key must have at least ${rsaBitsMin} bits, got ${modulusLength}`);
  const [commonName = ''] = request.subjectName.getField('CN');
  return {
    commonName,
    organizations: request.subjectName.getField('O'),
    publicKey: key.export({ type: 'spki', format: 'pem' }).toString(),
  };
}

const podCurves: ReadonlySet<string | undefined> = new Set(['prime256v1', 'secp384r1', 'secp521r1']);
const podRsaBits: ReadonlySet<number | undefined> = new Set([3072, 4096]);

/** Verifies a pod certificate request (DER) and returns its key. Throws an `Error` with a message for the client. */
export async function readPodRequest(request: Buffer): Promise<KeyObject> {
  const parsed = parseRequest(new Uint8Array(request));
  const key = createPublicKey({ key: Buffer.from(parsed.publicKey.rawData), format: 'der', type: 'spki' });
  const { asymmetricKeyDetails: details, asymmetricKeyType: type } = key;
  if (type === 'ec' && !podCurves.has(details?.namedCurve))
    throw new Error('elliptic public keys must use curve P256, P384, or P521');
  if (type === 'rsa' && !podRsaBits.has(details?.modulusLength))
    throw new Error('RSA keys must have modulus size 3072 or 4096');
  if (type !== 'ec' && type !== 'rsa' && type !== 'ed25519')
    throw new Error('unknown public key type; supported types are Ed25519, ECDSA, and RSA');
  if (!(await parsed.verify())) throw new Error('invalid signature');
  return key;
}

/** SHA-256 over the SubjectPublicKeyInfo in DER, lower-case hexadecimal. */
export function publicKeyHash(publicKeyPem: string): string {
  return hashOfKey(createPublicKey(publicKeyPem));
}

/** Like `publicKeyHash`, for the key in a certificate (DER or PEM). */
export function certifiedKeyHash(certificate: Buffer | string): string {
  return hashOfKey(new PresentedCertificate(certificate).publicKey);
}

function hashOfKey(key: KeyObject): string {
  return createHash('sha256')
    .update(key.export({ type: 'spki', format: 'der' }))
    .digest('hex');
}

/** PEM as text, DER as bytes. */
function parseRequest(request: string | Uint8Array<ArrayBuffer>): Pkcs10CertificateRequest {
  const x509 = library();
  try {
    return new x509.Pkcs10CertificateRequest(request);
  } catch (error) {
    const form = typeof request === 'string' ? 'PEM' : 'DER';
    throw new Error(`the certificate request must be PKCS #10 in ${form}`, { cause: error });
  }
}

function subject(organizations: readonly string[], commonName: string): JsonName {
  return [...organizations.map((organization) => ({ O: [organization] })), { CN: [commonName] }];
}

function generalName(name: string): { readonly type: GeneralNameType; readonly value: string } {
  return { type: isIP(name) === 0 ? 'dns' : 'ip', value: name };
}

/** 128 random bits (RFC 5280 asks for a positive number of at most 20 bytes). */
function serialNumber(world: World): string {
  const bytes = world.random.bytes(16);
  return `00${Buffer.from(bytes).toString('hex')}`;
}

function importPrivateKey(pem: string): Promise<webcrypto.CryptoKey> {
  return crypto.subtle.importKey('pkcs8', derOfPem(pem), curve, false, ['sign']);
}

function importPublicKey(pem: string): Promise<webcrypto.CryptoKey> {
  return crypto.subtle.importKey('spki', derOfPem(pem), curve, true, ['verify']);
}

function derOfPem(pem: string): Uint8Array<ArrayBuffer> {
  const body = pem.replaceAll(/-----[A-Z ]+-----/g, '').replaceAll(/\s/g, '');
  return new Uint8Array(Buffer.from(body, 'base64'));
}

/** Identifies a certificate to its ACME authority (RFC 9773, section 4.1). Undefined if it does not name its issuer's key. */
export function renewalIdOf(der: Buffer): string | undefined {
  const x509 = library();
  try {
    const certificate = new x509.X509Certificate(new Uint8Array(der));
    const keyId = certificate.getExtension(x509.AuthorityKeyIdentifierExtension)?.keyId;
    // In DER, a positive number does not begin with a set bit.
    const serial = certificate.serialNumber.replace(/^(?=[89a-f])/i, '00');
    return keyId && [keyId, serial].map((hex) => Buffer.from(hex, 'hex').toString('base64url')).join('.');
  } catch {
    return undefined;
  }
}
