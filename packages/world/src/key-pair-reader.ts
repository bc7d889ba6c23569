import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { messageOf } from './message-of.ts';

/** Clients that use OpenSSL accept no more than 100 KiB in a handshake. */
const chainLengthMax = 140_000;
const chainCertificatesMax = 16;
/** Each handshake signs with the key, which takes eight times as long for twice the bits. */
const keyBitsMax = 8_192;
const keyLengthMax = 8_000;
/** The default of the OpenSSL that distributions give HAProxy: no keys below 2048 bits, and no signatures with SHA-1. */
const securityLevel = 'DEFAULT:@SECLEVEL=2';

interface CertificateFacts {
  readonly names: ReadonlySet<string>;
  readonly leaf: X509Certificate;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  readonly defect: string | undefined;
}

/**
 * Reads PEM blocks as the ingress proxy would. A text says why it cannot serve them, and follows the name of a Secret.
 * Sizes are checked first, because nothing can interrupt OpenSSL.
 */
export function readKeyPair(chainPem: string, keyPem: string): CertificateFacts | string {
  const blocks = chainPem.split(/(?=-----BEGIN )/);
  if (blocks.length > chainCertificatesMax || chainPem.length > chainLengthMax)
    return `has ${blocks.length} certificates with ${chainPem.length} bytes in tls.crt, but the limits are ${chainCertificatesMax} and ${chainLengthMax}; keep only the host's certificate and its issuers`;
  const [leaf, ...others] = unlessMalformed(() => blocks.map((block) => new X509Certificate(block))) ?? [];
  const [notBeforeMs, notAfterMs] = [Date.parse(leaf?.validFrom ?? ''), Date.parse(leaf?.validTo ?? '')];
  if (leaf === undefined || Number.isNaN(notBeforeMs + notAfterMs))
    return 'has a malformed certificate in tls.crt; store the complete PEM file';
  const key = privateKeyOf(keyPem);
  if (typeof key === 'string') return key;
  const hasKey = (certificate: X509Certificate) => unlessMalformed(() => certificate.checkPrivateKey(key));
  if (!hasKey(leaf))
    return others.some(hasKey)
      ? "has the chain in tls.crt in the wrong order; put the host's certificate first"
      : 'has a key in tls.key that does not belong to the certificate in tls.crt; store the matching key';
  try {
    createSecureContext({ cert: chainPem, ca: [], ciphers: securityLevel }).context.close();
  } catch (error) {
    return `has a certificate in tls.crt that OpenSSL refuses (${messageOf(error).split(':').at(-1)}); get a chain without RSA keys of less than 2048 bits and without SHA-1`;
  }
  // Node escapes the commas within a name.
  const names = (leaf.subjectAltName ?? '')
    .toLowerCase()
    .split(', ')
    .flatMap((name) => (name.startsWith('dns:') ? name.slice(4) : []));
  return { leaf, names: new Set(names), notBeforeMs, notAfterMs, defect: defectOf(leaf, others) };
}

function privateKeyOf(blocks: string): KeyObject | string {
  const [pem = ''] = blocks.split(/(?=-----BEGIN )/, 1);
  const costly = `has a key in tls.key that is too large or of an unusual type; use RSA with at most ${keyBitsMax} bits, ECDSA or EdDSA`;
  if (pem.length > keyLengthMax) return costly;
  const key = unlessMalformed(() => createPrivateKey(pem));
  if (key === undefined) return 'has an encrypted or malformed key in tls.key; store an unencrypted PEM key';
  const { modulusLength = 0, publicExponent = 0n } = key.asymmetricKeyDetails ?? {};
  const isUsual = /^(?:rsa|ec|ed)/.test(key.asymmetricKeyType ?? '') && publicExponent < 2n ** 64n;
  return isUsual && modulusLength <= keyBitsMax && hasFittingFactors(key) ? key : costly;
}

/** OpenSSL still signs with an RSA key whose factors are wrong or unequal, but many times more slowly. */
function hasFittingFactors(key: KeyObject): boolean {
  if (key.asymmetricKeyType !== 'rsa') return true;
  const jwk = key.export({ format: 'jwk' });
  const numberOf = (text = ''): bigint => BigInt(`0x0${Buffer.from(text, 'base64url').toString('hex')}`);
  const [n, e, p, q] = [numberOf(jwk.n), numberOf(jwk.e), numberOf(jwk.p), numberOf(jwk.q)];
  const fits = (factor: bigint, exponent: bigint): boolean =>
    factor > 1n &&
    n % factor === 0n &&
    factor * factor < n << 256n &&
    exponent < factor &&
    (e * exponent) % (factor - 1n) === 1n;
  return (
    numberOf(jwk.d) < n && fits(p, numberOf(jwk.dp)) && fits(q, numberOf(jwk.dq)) && (q * numberOf(jwk.qi)) % p === 1n
  );
}

function defectOf(leaf: X509Certificate, others: readonly X509Certificate[]): string | undefined {
  // Node reports no text for an empty name.
  const hasIssuer = [leaf, ...others].some(({ subject }) => subject?.toLowerCase() === leaf.issuer?.toLowerCase());
  // A private root may have signed a single certificate directly.
  if (hasIssuer || (others.length === 0 && !leaf.infoAccess?.includes('CA Issuers'))) return undefined;
  return "has an incomplete chain; append its issuer's certificate to tls.crt";
}

function unlessMalformed<T>(parse: () => T): T | undefined {
  try {
    return parse();
  } catch {
    return undefined;
  }
}
