import { X509Certificate } from 'node:crypto';
import {
  type ConnectionOptions,
  checkServerIdentity,
  createSecureContext,
  getCACertificates,
  type SecureContext,
  type TLSSocket,
} from 'node:tls';
import { connectTls } from './tls-connection.ts';

/** All values are PEM. */
export interface TrustSettings {
  /** The certificates to trust. If absent, the CAs of the operating system and of Node.js are used. */
  readonly ca?: string | undefined;
  /** The client certificate and its key. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/**
 * Verifies servers against a bundle that a user supplied, as Go does: every certificate in it is trusted, whether it is a root, an intermediate or the
 * server's own. OpenSSL alone accepts only chains that end in a self-signed certificate.
 */
export class CertificateTrust {
  /** For libraries that open their own connections. They cannot verify a server whose CA has the same subject. */
  readonly secureContext: SecureContext;
  readonly #bundle: readonly X509Certificate[] | undefined;

  constructor({ ca, cert, key }: TrustSettings) {
    this.#bundle = ca === undefined ? undefined : certificatesIn(ca);
    const trusted = this.#bundle?.map(String) ?? [...getCACertificates('default'), ...getCACertificates('system')];
    this.secureContext = createSecureContext({ ca: trusted, cert, key, allowPartialTrustChain: true });
  }

  /** `tls.connect`. A server that fails verification gets none of the bytes written, and the socket emits an error that says why. */
  connect(options: Pick<ConnectionOptions, 'host' | 'port' | 'servername' | 'socket'>): TLSSocket {
    // Only these options are passed on: a resumed session would skip the check of the name.
    const { host, port, servername, socket } = options;
    const place = { host, port, servername, socket } as ConnectionOptions;
    const secured = connectTls({ ...place, secureContext: this.secureContext, rejectUnauthorized: false });
    secured.once('secureConnect', () => {
      const error = secured.authorized
        ? undefined
        : this.#verificationError(secured, servername || host || 'localhost');
      if (error !== undefined) secured.destroy(error);
    });
    return secured;
  }

  #verificationError(socket: TLSSocket, name: string): Error | undefined {
    const presented = socket.getPeerX509Certificate();
    const code = String(socket.authorizationError);
    if (presented === undefined) return untrusted(code, 'the server sent no certificate');
    const sameSubject = (this.#bundle ?? []).filter(({ subject }) => subject === presented.subject);
    const isSigned =
      code === wrongName || sameSubject.some((caCertificate) => isIssuedBySameSubject(presented, caCertificate));
    if (!isSigned) return untrusted(code, this.#reason(code, presented));
    if (checkServerIdentity(name, presented.toLegacyObject()) === undefined) return undefined;
    return untrusted(wrongName, `it is valid for ${presented.subjectAltName ?? 'no name'}, not for ${name}`);
  }

  #reason(code: string, presented: X509Certificate): string {
    if (!isCurrent(presented)) return `it is valid from ${presented.validFrom} to ${presented.validTo}`;
    if (this.#bundle?.length === 0) return 'the CA bundle contains no certificate in PEM format';
    const where = this.#bundle === undefined ? "this machine's certificate authorities" : 'the CA bundle';
    return `its issuer ${JSON.stringify(presented.issuer ?? '')} cannot be verified with ${where} (${code})`;
  }
}

const wrongName = 'ERR_TLS_CERT_ALTNAME_INVALID';
const serverUsages: readonly string[] = ['1.3.6.1.5.5.7.3.1', '2.5.29.37.0'];
/** The object identifier of the name constraints extension, in DER. */
const nameConstraints = Buffer.from([0x06, 0x03, 0x55, 0x1d, 0x1e]);

function untrusted(code: string, reason: string): Error {
  return Object.assign(new Error(`the server's certificate is not trusted: ${reason}`), { code });
}

/** Like Go, skips everything that is not a readable certificate. */
export function certificatesIn(bundle: string): readonly X509Certificate[] {
  return (bundle.match(/-----BEGIN (TRUSTED )?CERTIFICATE-----[^-]+-----END \1CERTIFICATE-----/g) ?? []).flatMap(
    (pem) => {
      try {
        return [new X509Certificate(pem)];
      } catch {
        return [];
      }
    },
  );
}

/**
 * Knative's webhook library gives the CA and the server the same subject. OpenSSL treats such a server certificate as
 * self-signed and does not look for its issuer. Name constraints are not evaluated here, so a CA that has them is not
 * accepted.
 */
function isIssuedBySameSubject(presented: X509Certificate, caCertificate: X509Certificate): boolean {
  return (
    presented.issuer === caCertificate.subject &&
    caCertificate.ca &&
    !caCertificate.raw.includes(nameConstraints) &&
    [presented, caCertificate].every((certificate) => isCurrent(certificate) && allowsServers(certificate)) &&
    presented.verify(caCertificate.publicKey)
  );
}

function isCurrent({ validFromDate, validToDate }: X509Certificate): boolean {
  const now = new Date();
  return validFromDate <= now && now <= validToDate;
}

/** `keyUsage` holds the extended key usages; a certificate without them may be used for anything. */
function allowsServers({ keyUsage }: X509Certificate): boolean {
  return keyUsage?.some((usage) => serverUsages.includes(usage)) ?? true;
}
