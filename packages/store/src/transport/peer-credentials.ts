import { createHash, X509Certificate } from 'node:crypto';
import type { PeerCertificate } from 'node:tls';
import { withAeadCipherSuites } from '@berth/wire';
import { type ChannelCredentials, credentials, experimental, type ServerCredentials } from '@grpc/grpc-js';

/** PEM of this server's certificate, its key, and the cluster's CA: two of them while it is being replaced. */
export interface PeerTls {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/**
 * Servers that may use only certain keys: the allowed keys' SHA-256 hashes (of the DER SubjectPublicKeyInfo, in
 * hexadecimal) by server name. The list is empty for a revoked server.
 */
export type RestrictedServers = ReadonlyMap<string, readonly string[]>;

type Provider = Parameters<typeof experimental.createCertificateProviderServerCredentials>[0];
type CaListener = Parameters<Provider['addCaCertificateListener']>[0];
type IdentityListener = Parameters<Provider['addIdentityCertificateListener']>[0];

const serverOrganisation = 'system:servers';
const serverNamePrefix = 'system:server:';

/** The certificate of this server, which may be replaced at any time: new connections use the new one, old ones live on. */
export class PeerCredentials {
  readonly #caListeners = new Set<CaListener>();
  readonly #identityListeners = new Set<IdentityListener>();
  #tls: PeerTls;
  #generation = 1;
  #restricted: RestrictedServers = new Map();

  constructor(tls: PeerTls) {
    this.#tls = tls;
  }

  /** Incremented whenever the certificate is replaced. */
  get generation(): number {
    return this.#generation;
  }

  replace(tls: PeerTls): void {
    this.#tls = tls;
    this.#generation += 1;
    for (const listener of this.#caListeners) listener(this.#ca());
    for (const listener of this.#identityListeners) listener(this.#identity());
  }

  restrict(servers: RestrictedServers): void {
    this.#restricted = servers;
  }

  /** Returns why a verified server certificate is no longer accepted, or undefined if it is. */
  errorOf(certificate: PeerCertificate): string | undefined {
    const presented = new X509Certificate(certificate.raw);
    if (!certificatesIn(this.#tls.ca).some((ca) => presented.verify(ca.publicKey)))
      return 'the CA of this certificate is no longer trusted';
    const name = serverName(certificate) ?? '';
    const good = this.#restricted.get(name);
    if (good === undefined || good.includes(keyHash(certificate))) return undefined;
    return `this certificate of server ${name} was revoked: the server was removed from the cluster, or another machine now has its name`;
  }

  /** For one connection to the server of that name, or to any server of the cluster while its name is not known. */
  forChannel(name: string | undefined): ChannelCredentials {
    const { ca, cert, key } = this.#tls;
    return credentials.createSsl(Buffer.from(ca), Buffer.from(key), Buffer.from(cert), {
      checkServerIdentity: (_host, certificate) => {
        const found = serverName(certificate);
        const problem = this.errorOf(certificate);
        if (problem !== undefined) return new Error(problem);
        if (found !== undefined && (name === undefined || found === name)) return undefined;
        const subject = JSON.stringify(certificate.subject);
        return new Error(
          `the peer should be server ${name ?? '(any)'} of this cluster, but its certificate has the subject ${subject}`,
        );
      },
    });
  }

  /**
   * gRPC handles credential updates only after it has registered its listeners, so a synchronous call would be lost.
   */
  forServer(): ServerCredentials {
    const provider: Provider = {
      addCaCertificateListener: (listener) => {
        this.#caListeners.add(listener);
        queueMicrotask(() => listener(this.#ca()));
      },
      removeCaCertificateListener: (listener) => void this.#caListeners.delete(listener),
      addIdentityCertificateListener: (listener) => {
        this.#identityListeners.add(listener);
        queueMicrotask(() => listener(this.#identity()));
      },
      removeIdentityCertificateListener: (listener) => void this.#identityListeners.delete(listener),
    };
    return withAeadCipherSuites(experimental.createCertificateProviderServerCredentials(provider, provider, true));
  }

  #ca(): Parameters<CaListener>[0] {
    return { caCertificate: Buffer.from(this.#tls.ca) };
  }

  #identity(): Parameters<IdentityListener>[0] {
    return { certificate: Buffer.from(this.#tls.cert), privateKey: Buffer.from(this.#tls.key) };
  }
}

function certificatesIn(text: string): readonly X509Certificate[] {
  const found = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return found.map((pem) => new X509Certificate(pem));
}

function keyHash({ raw }: PeerCertificate): string {
  const key = new X509Certificate(raw).publicKey.export({ type: 'spki', format: 'der' });
  return createHash('sha256').update(key).digest('hex');
}

/** The server name in a verified certificate. Undefined if it is not a server certificate. */
export function serverName(certificate: PeerCertificate): string | undefined {
  const { O: organisations, CN: commonName } = certificate.subject ?? {};
  const isServer = Array.isArray(organisations)
    ? organisations.includes(serverOrganisation)
    : organisations === serverOrganisation;
  if (!isServer || typeof commonName !== 'string' || !commonName.startsWith(serverNamePrefix)) return undefined;
  return commonName.slice(serverNamePrefix.length);
}
