import { type JwtAuthenticator, type JwtIssuer, TokenUsers } from '@berth/api';
import { messageOf, onDemand, type World } from '@berth/world';
import type { JWTPayload, JWTVerifyGetKey, JWTVerifyOptions } from 'jose';
import type { Logger } from 'pino';
import { groups } from '../pki/identity.ts';
import type { TokenVerdict } from './account-authentication.ts';
import { ProviderKeys } from './oidc-keys.ts';

const jose = onDemand<typeof import('jose')>(import.meta.url, 'jose');

export interface OidcOptions {
  readonly world: Pick<World, 'clock'>;
  readonly log: Pick<Logger, 'warn'>;
}

/** Asymmetric algorithms only: with a shared secret, a verifier could also sign. */
const algorithms = ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512', 'ES256', 'ES384', 'ES512', 'EdDSA'];
/** The clock of the provider may be this far ahead, as in Kubernetes. It applies to `nbf` only. */
const clockSkewSeconds = 300;

interface Provider {
  readonly issuer: JwtIssuer;
  readonly keys: ProviderKeys;
  readonly users: TokenUsers;
}

/**
 * Authenticates OIDC ID tokens. An issuer's keys are fetched on first use, and again when a token has an unknown key.
 */
export class OidcIssuers {
  readonly #options: OidcOptions;
  readonly #listeners = new Set<() => void>();
  #providers: ReadonlyMap<string | undefined, Provider> = new Map();

  constructor(authenticators: readonly JwtAuthenticator[], options: OidcOptions) {
    this.#options = options;
    this.replace(authenticators);
  }

  /** An issuer keeps its keys unless their source changes, because it may be unreachable at this moment. */
  replace(authenticators: readonly JwtAuthenticator[]): void {
    this.#providers = new Map(
      authenticators.map((authenticator) => {
        const { issuer } = authenticator;
        const known = this.#providers.get(issuer.url)?.keys;
        const keys = known?.hasSource(issuer) ? known : new ProviderKeys(issuer, this.#options);
        return [issuer.url, { issuer, keys, users: new TokenUsers(authenticator) }];
      }),
    );
    for (const listener of this.#listeners) listener();
  }

  onChange(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => this.#listeners.delete(listener) };
  }

  /** See `ReviewToken`. */
  async review(token: string, audiences: readonly string[] = []): Promise<TokenVerdict | undefined> {
    if (this.#providers.size === 0 || audiences.length > 0) return undefined;
    const provider = this.#providers.get(issuerOf(token));
    if (provider === undefined) return undefined;
    try {
      return await verdictOf(token, provider, this.#options.world.clock.wallMs());
    } catch (error) {
      return { kind: 'rejected', reason: `the token from ${provider.issuer.url} is not valid: ${messageOf(error)}` };
    }
  }
}

/** Throws if the token is not valid. */
async function verdictOf(token: string, { issuer, keys, users }: Provider, nowMs: number): Promise<TokenVerdict> {
  const rules = {
    algorithms,
    issuer: issuer.url,
    audience: [...issuer.audiences],
    requiredClaims: ['exp'],
    clockTolerance: clockSkewSeconds,
    currentDate: new Date(nowMs),
  };
  const known = await keys.known();
  let claims = known && (await signedClaims(token, known, rules));
  if (claims === undefined) {
    const fetched = await keys.fetch();
    if (fetched === undefined)
      return { kind: 'rejected', reason: `cannot fetch the signing keys of ${issuer.url}: try again` };
    claims = await signedClaims(token, fetched, rules);
  }
  if (claims === undefined) throw new Error('it is not signed by any key of the provider');
  const { aud, exp = 0 } = claims;
  if (exp * 1000 <= nowMs) throw new Error('"exp" claim timestamp check failed');
  const user = users.userOf(claims);
  const requester = {
    user: user.username,
    groups: [...user.groups, groups.authenticated],
    ...(user.uid !== '' && { uid: user.uid }),
    ...(Object.keys(user.extra).length > 0 && { extra: user.extra }),
  };
  return { kind: 'accepted', requester, audiences: issuer.audiences.filter((each) => [aud].flat().includes(each)) };
}

/** Resolves to undefined if none of the keys signed the token. Throws if another check fails. */
async function signedClaims(
  token: string,
  keys: JWTVerifyGetKey,
  rules: JWTVerifyOptions,
): Promise<JWTPayload | undefined> {
  const { errors, jwtVerify } = jose();
  try {
    return (await jwtVerify(token, keys, rules)).payload;
  } catch (error) {
    if (error instanceof errors.JWKSNoMatchingKey || error instanceof errors.JWSSignatureVerificationFailed)
      return undefined;
    if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error;
    // A token need not name its key.
    for await (const key of error) {
      const claims = await signedClaims(token, () => key, rules);
      if (claims !== undefined) return claims;
    }
    return undefined;
  }
}

function issuerOf(token: string): string | undefined {
  try {
    return jose().decodeJwt(token).iss;
  } catch {
    return undefined;
  }
}
