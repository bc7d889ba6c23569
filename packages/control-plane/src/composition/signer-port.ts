import type { FrontProxy } from '../aggregation/front-proxy.ts';
import type { IdentityRegistrar } from '../authn/identity-registrar.ts';
import type { ServiceAccountTokens } from '../authn/service-account-tokens.ts';
import type { CertificateAuthority } from '../pki/certificate-authority.ts';

/** Everything that the core does with the cluster's private keys. */
export interface Signer {
  /** The PEM bundle of all trusted CAs, which is published in every namespace. */
  trusted(): string;
  readonly tokens: Pick<ServiceAccountTokens, 'issue' | 'isLasting'>;
  issuer(): Pick<CertificateAuthority, 'issue'>;
  /** Records issued certificates, so that they can be revoked. */
  readonly registrar: Pick<IdentityRegistrar, 'enter'>;
  readonly frontProxy: Pick<FrontProxy, 'certificate'>;
}

/**
 * A signer without keys, for plans and the simulation. Its tokens and certificates are valid nowhere. It does not use
 * WebCrypto, which answers from the thread pool and would make a run nondeterministic.
 */
export function placeholderSigner(trusted: string): Signer {
  const certificate = '-----BEGIN CERTIFICATE-----\n-----END CERTIFICATE-----\n';
  return {
    trusted: () => trusted,
    tokens: {
      issue: async ({ audiences }) => ({ token: 'simulated', audiences, expiresMs: undefined }),
      isLasting: async (token) => token !== '',
    },
    issuer: () => ({ issue: async () => certificate }),
    registrar: { enter: async () => undefined },
    frontProxy: { certificate: async () => ({ cert: certificate, key: '' }) },
  };
}
