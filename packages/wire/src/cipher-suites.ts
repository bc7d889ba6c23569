import type { SecureContextOptions } from 'node:tls';
import type { ServerCredentials } from '@grpc/grpc-js';

/** The cipher suites of every TLS listener: those of TLS 1.3, and for TLS 1.2 only AEAD suites with forward secrecy. */
export const aeadCipherSuites: string = [
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
  'TLS_AES_128_GCM_SHA256',
  ...['ECDSA', 'RSA'].flatMap((key) =>
    ['AES128-GCM-SHA256', 'AES256-GCM-SHA384', 'CHACHA20-POLY1305'].map((cipher) => `ECDHE-${key}-${cipher}`),
  ),
].join(':');

interface UpdatedCredentials {
  updateSecureContextOptions(options: SecureContextOptions | null): void;
}

/**
 * Restricts a gRPC server to `aeadCipherSuites`. grpc-js has no option for this: it reads an environment variable, and even drops that
 * setting when a certificate provider delivers a certificate. So the suites are added to every such update.
 */
export function withAeadCipherSuites(credentials: ServerCredentials): ServerCredentials {
  const updated = credentials as unknown as UpdatedCredentials;
  const update = updated.updateSecureContextOptions.bind(credentials);
  updated.updateSecureContextOptions = (options) => update(options && { ...options, ciphers: aeadCipherSuites });
  return credentials;
}
