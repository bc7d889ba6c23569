import { realWorld } from '@berth/world';
import type { ReviewToken } from '../../src/authn/account-authentication.ts';
import type { IdentityCache } from '../../src/authn/identity-cache.ts';
import { ServiceAccountTokens } from '../../src/authn/service-account-tokens.ts';
import type { ClusterTrust } from '../../src/pki/cluster-trust.ts';
import { generateKeyPair } from '../../src/pki/x509.ts';

/** The identity cache of a cluster without revocations. */
export const noRecords: IdentityCache = {
  validity: () => ({ kind: 'valid' }),
  entry: () => ({}),
  names: () => [],
  formerOwnerOf: () => undefined,
  isCurrent: true,
  readNewest: async () => undefined,
  caughtUp: async () => true,
  onChange: () => ({ [Symbol.dispose]: () => undefined }),
};

/** Trusts every certificate that TLS has accepted. */
export const trustAll: Pick<ClusterTrust, 'trusts' | 'onChange'> = {
  trusts: () => true,
  onChange: () => ({ [Symbol.dispose]: () => undefined }),
};

/** Recognizes no token. */
export const noTokens: ReviewToken = async () => undefined;

/** Service account tokens with a newly generated CA key. */
export async function newTokens(): Promise<ServiceAccountTokens> {
  const ca = await generateKeyPair();
  return new ServiceAccountTokens({ authorities: () => [ca], clusterDomain: 'cluster.local', world: realWorld });
}
