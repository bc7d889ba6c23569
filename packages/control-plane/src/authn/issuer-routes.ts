import type { FastifyInstance } from 'fastify';
import type { ServiceAccountTokens } from './service-account-tokens.ts';

export interface IssuerRoutesOptions {
  readonly tokens: Pick<ServiceAccountTokens, 'issuer' | 'publicKeys'>;
  /** `host:port` of this server. */
  readonly apiAddress: string;
}

/** OpenID Connect Discovery 1.0, with which external systems verify service account tokens. */
export function issuerRoutes(app: FastifyInstance, { apiAddress, tokens }: IssuerRoutesOptions): void {
  app.get('/.well-known/openid-configuration', async () => ({
    issuer: tokens.issuer,
    jwks_uri: `https://${apiAddress}/openid/v1/jwks`,
    response_types_supported: ['id_token'],
    subject_types_supported: ['public'],
    id_token_signing_alg_values_supported: ['ES256'],
  }));
  app.get('/openid/v1/jwks', async (_request, reply) =>
    reply.type('application/jwk-set+json').send(JSON.stringify({ keys: tokens.publicKeys() })),
  );
}
