import type { PeerCertificate } from 'node:tls';
import { withAeadCipherSuites } from '@berth/wire';
import { type ChannelCredentials, experimental, type ServerCredentials } from '@grpc/grpc-js';
import { groups, identityOf, requesterOf } from '../pki/identity.ts';
import type { TlsMaterial, TlsSource } from '../pki/server-certificate.ts';
import { certifiedKeyHash } from '../pki/x509.ts';
import type { IdentityCache } from './identity-cache.ts';

/** Mutual TLS for a gRPC server. New connections use a renewed certificate, and existing ones stay open. */
export function grpcServerCredentials(source: TlsSource): ServerCredentials {
  const provider = new FollowingCertificateProvider(source);
  return withAeadCipherSuites(experimental.createCertificateProviderServerCredentials(provider, provider, true));
}

/**
 * Mutual TLS to another server. Host names are not compared: a server is identified by the cluster CA and the
 * organization in its certificate (proto/join-protocol.md, step 2), and must not be revoked.
 */
export function grpcChannelCredentials(
  source: TlsSource,
  identityCache: Pick<IdentityCache, 'validity'>,
): ChannelCredentials {
  const provider = new FollowingCertificateProvider(source);
  return experimental.createCertificateProviderChannelCredentials(provider, provider, {
    checkServerIdentity: (_host, certificate) =>
      serverIdentityError(certificate) ?? revocationError(certificate, identityCache),
  });
}

/** For `checkServerIdentity`: returns undefined if the certificate belongs to any server. */
export function serverIdentityError(certificate: Parameters<typeof requesterOf>[0]): Error | undefined {
  const requester = requesterOf(certificate);
  if (requester?.groups.includes(groups.servers)) return undefined;
  return new Error(`${requester?.user ?? 'a certificate without a name'} is not a server of the cluster`);
}

function revocationError(
  certificate: PeerCertificate,
  identityCache: Pick<IdentityCache, 'validity'>,
): Error | undefined {
  const requester = requesterOf(certificate);
  const identity = requester === undefined ? undefined : identityOf(requester);
  if (identity === undefined) return undefined;
  const validity = identityCache.validity(identity, certifiedKeyHash(certificate.raw));
  return validity.kind === 'valid' ? undefined : new Error(validity.message);
}

type CaListener = experimental.CaCertificateUpdateListener;
type IdentityListener = experimental.IdentityCertificateUpdateListener;

/** Provides the current certificate and every later one to gRPC endpoints. */
class FollowingCertificateProvider implements experimental.CertificateProvider {
  readonly #source: TlsSource;
  readonly #following = new Map<CaListener | IdentityListener, Disposable>();

  constructor(source: TlsSource) {
    this.#source = source;
  }

  addCaCertificateListener(listener: CaListener): void {
    this.#follow(listener, (material) => listener({ caCertificate: Buffer.from(material.caCertificate) }));
  }

  removeCaCertificateListener(listener: CaListener): void {
    this.#forget(listener);
  }

  addIdentityCertificateListener(listener: IdentityListener): void {
    this.#follow(listener, (material) =>
      listener({ certificate: Buffer.from(material.certificate), privateKey: Buffer.from(material.privateKey) }),
    );
  }

  removeIdentityCertificateListener(listener: IdentityListener): void {
    this.#forget(listener);
  }

  #follow(listener: CaListener | IdentityListener, notify: (material: TlsMaterial) => void): void {
    this.#following.set(listener, this.#source.onChange(notify));
    // grpc-js ignores updates that arrive before `add…Listener` has returned.
    process.nextTick(() => notify(this.#source.current));
  }

  #forget(listener: CaListener | IdentityListener): void {
    this.#following.get(listener)?.[Symbol.dispose]();
    this.#following.delete(listener);
  }
}
