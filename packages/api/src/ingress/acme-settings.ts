import type { ConfigMap } from '../core/v1/config-map.ts';

/** The names of the objects in `kube-system` that hold the settings and the state of automatic HTTPS. */
export const acmeObjectNames = {
  /** A ConfigMap with the `AcmeSettings`. */
  settings: 'berth-acme',
  /** A Secret with the account key. */
  account: 'berth-acme-account',
  /** A ConfigMap with a `PendingChallenge` in JSON for each token. */
  challenges: 'berth-acme-challenges',
  /** A ConfigMap with the DNS name for each TXT value. It exists from the first DNS-01 challenge on. */
  dnsChallenges: 'berth-acme-dns-challenges',
  /** A ConfigMap with the recent orders and failures of each namespace. */
  orders: 'berth-acme-orders',
} as const;

/** On an Ingress, Gateway or ListenerSet, the value `true` requests certificates for its TLS hosts. */
export const tlsAcmeAnnotation = 'kubernetes.io/tls-acme';

export interface AcmeSettings {
  /** The URL of the ACME directory. */
  readonly directory: string;
  readonly email?: string;
  /** CA certificates in PEM, for a directory that has no publicly trusted certificate. */
  readonly ca?: string;
  /** The administrator states that the authority validates hosts in advance, so every valid authorization counts. */
  readonly isPrevalidated?: true;
}

export interface PendingChallenge {
  readonly keyAuthorization: string;
  /** `namespace/name` of the Gateway that serves the token. Absent for Ingresses. */
  readonly gateway?: string;
  /** Completes handshakes for a host without a certificate. No client trusts it, so its key protects nothing. */
  readonly temporary?: { readonly host: string; readonly chainPem: string; readonly keyPem: string };
}

/** Undefined until an administrator has named a directory and accepted its terms. */
export function acmeSettingsOf(configMap: ConfigMap | undefined): AcmeSettings | undefined {
  const { acceptTerms, ca = '', directory = '', email = '', prevalidated } = configMap?.data ?? {};
  if (directory === '' || acceptTerms !== 'true') return undefined;
  return {
    directory,
    ...(email !== '' && { email }),
    ...(ca !== '' && { ca }),
    ...(prevalidated === 'true' && { isPrevalidated: true }),
  };
}
